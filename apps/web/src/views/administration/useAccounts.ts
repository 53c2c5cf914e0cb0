import { useQuery, useQueryClient, type InfiniteData } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import { fetchAccount, fetchAccounts, type AccountFilter } from '../../api/organisation';
import type { PersonLine, PersonLines } from '../../api/schema';
import { keys } from '../../state/keys';
import { usePages } from './usePages';

/** Loads pages of matching accounts until there are `wanted`. */
export function useAccounts(filter: AccountFilter, wanted: number) {
  const query = usePages(keys.accounts(filter), (after) => fetchAccounts(filter, after));
  const { data, error, isFetching, hasNextPage, fetchNextPage } = query;
  const accounts = useMemo(() => data?.pages.flatMap((page) => page.people), [data]);
  const isLoadingMore = hasNextPage && !error && (accounts?.length ?? 0) < wanted;
  useEffect(() => {
    if (isLoadingMore && !isFetching) void fetchNextPage();
  }, [isLoadingMore, isFetching, fetchNextPage]);
  return { accounts, isLoadingMore, isComplete: data !== undefined && !hasNextPage, query };
}

/** All about one account. It is never shown from an earlier visit, since decisions rest on it. */
export function useAccount(login: string) {
  return useQuery({ queryKey: keys.account(login), queryFn: () => fetchAccount(login), gcTime: 0 });
}

/** Returns a function that fetches the lists and pages of accounts again. */
export function useRefreshAccounts(): () => Promise<void> {
  const client = useQueryClient();
  return () => client.invalidateQueries({ queryKey: keys.allAccounts });
}

/** Returns a function that shows a change at once, without fetching every page of a long list again. */
export function usePatchAccount(): (login: string, changed: Partial<PersonLine>) => void {
  const client = useQueryClient();
  return (login, changed) => {
    const patch = (page: PersonLines) => ({
      ...page,
      people: page.people.map((each) => (each.login === login ? { ...each, ...changed } : each)),
    });
    client.setQueriesData<InfiniteData<PersonLines>>(
      { queryKey: keys.accountLists },
      (known) => known && { ...known, pages: known.pages.map(patch) },
    );
    void client.invalidateQueries({ queryKey: keys.account(login) });
  };
}
