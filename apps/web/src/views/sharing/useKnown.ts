import { useQuery, useQueryClient } from '@tanstack/react-query';
import { fetchGroups } from '../../api/administration';
import type { Access, SharedFolder } from '../../api/schema';
import { keys } from '../../state/keys';

/** Groups, plus the users seen in any access list so far. */
export function useKnownRecipients(): string[] {
  const client = useQueryClient();
  const groups = useQuery({ queryKey: keys.groupNames, queryFn: fetchGroups, staleTime: 60_000 });
  const access = client.getQueriesData<Access>({ queryKey: keys.allAccess });
  const shared = client.getQueryData<SharedFolder[]>(keys.shared);
  const known = [
    ...(groups.data ?? []).map(({ name }) => `group/${name}`),
    ...access.flatMap(([, seen]) => [seen?.owner ?? '', ...(seen?.grants ?? []).map(({ who }) => who)]),
    ...(shared ?? []).map(({ owner }) => owner),
  ];
  return [...new Set(known)].filter((who) => who !== '');
}
