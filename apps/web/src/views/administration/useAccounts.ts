import { useInfiniteQuery, useQueryClient, type InfiniteData } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import { fetchAccounts } from '../../api/administration';
import type { AccountLine } from '../../api/schema';
import { keys } from '../../state/keys';

/** More accounts are loaded on request. */
export const LOAD_COUNT = 5000;

type Pages = InfiniteData<{ accounts: AccountLine[] }>;

/** Loads pages of accounts until there are `wanted`. */
export function useAccounts(wanted: number) {
  const query = useInfiniteQuery({
    queryKey: keys.accounts,
    queryFn: ({ pageParam }) => fetchAccounts(pageParam),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ next }) => next ?? undefined,
    staleTime: 60_000,
  });
  const { data, error, isFetching, hasNextPage, fetchNextPage } = query;
  const accounts = useMemo(() => data?.pages.flatMap((page) => page.accounts), [data]);
  const isLoadingMore = hasNextPage && !error && (accounts?.length ?? 0) < wanted;
  useEffect(() => {
    if (isLoadingMore && !isFetching) void fetchNextPage();
  }, [isLoadingMore, isFetching, fetchNextPage]);
  return { accounts, isLoadingMore, isComplete: data !== undefined && !hasNextPage, query };
}

/** Patches cached accounts without refetching. */
export function usePatchAccounts() {
  const client = useQueryClient();
  return useMemo(() => {
    const patch = (change: (accounts: AccountLine[], index: number) => AccountLine[]) =>
      client.setQueryData<Pages>(keys.accounts, (known) => {
        if (known === undefined) return known;
        const pages = known.pages.map((page, index) => ({
          ...page,
          accounts: change(page.accounts, index),
        }));
        return { ...known, pages };
      });
    return {
      add: (account: AccountLine) =>
        patch((accounts, index) => (index === 0 ? [account, ...accounts] : accounts)),
      change: (logins: readonly string[], changed: Partial<AccountLine>) =>
        patch((accounts) =>
          accounts.map((each) => (logins.includes(each.login) ? { ...each, ...changed } : each)),
        ),
    };
  }, [client]);
}
