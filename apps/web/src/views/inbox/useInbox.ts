import { queryOptions, useQuery } from '@tanstack/react-query';
import { fetchInbox } from '../../api/inbox';
import { keys } from '../../state/keys';

/** The server gathers the inbox from every shared folder, so it is refreshed rarely. A share or a mention refreshes it too. */
const PERIOD = 60_000;

export const INBOX = queryOptions({ queryKey: keys.inbox, queryFn: fetchInbox, refetchInterval: PERIOD });

export function useUnreadCount(): number {
  const { data } = useQuery({ ...INBOX, staleTime: PERIOD });
  return data?.items.filter(({ is_new }) => is_new).length ?? 0;
}
