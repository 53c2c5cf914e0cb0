import { useQuery } from '@tanstack/react-query';
import { fetchActivity } from '../../api/history';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { useAccountsOf } from '../sharing/useNames';
import { useReach } from '../sharing/useReach';

/** The other people who may have changed a folder: those in its latest activity, and the members that the user sees. */
export function useColleagues(place: Place): { login: string; name: string }[] {
  const me = useSession().login;
  const { data: latest } = useQuery({
    queryKey: keys.latestActivity(place),
    queryFn: ({ signal }) => fetchActivity(place, undefined, signal),
  });
  const members = useReach(place, true).data?.flatMap(({ owner, grants }) => [
    owner,
    ...grants.map(({ who }) => who),
  ]);
  // Groups and links have a slash.
  const logins = [
    ...new Set([...(latest?.activities.map(({ who }) => who) ?? []), ...(members ?? [])]),
  ].filter((login) => login !== me && login !== '' && !login.includes('/'));
  const accounts = useAccountsOf(logins);
  return logins.map((login) => ({ login, name: accounts.find((each) => each.login === login)?.name ?? '' }));
}
