import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { fetchPeople } from '../../api/people';
import type { NamedPerson } from '../../api/schema';
import { keys } from '../../state/keys';
import { t } from '../../words/words';

/** The logins must fit in a URL. Any others are shown as they are. */
const LOGIN_COUNT_MAX = 100;

/** The accounts that have these logins. */
export function useAccountsOf(logins: readonly string[]): readonly NamedPerson[] {
  const wanted = [...new Set(logins)].filter((login) => /^[\w.@+-]+$/.test(login)).slice(0, LOGIN_COUNT_MAX);
  const { data = [] } = useQuery({
    queryKey: keys.people(wanted),
    queryFn: () => fetchPeople(wanted),
    enabled: wanted.length > 0,
    placeholderData: keepPreviousData,
    staleTime: 60_000,
  });
  return data;
}

/** Turns these logins into names. */
export function useNames(logins: readonly string[]): (login: string) => string {
  const people = useAccountsOf(logins);
  return (login) =>
    login.startsWith('link/') ? t('A guest') : people.find((person) => person.login === login)?.name || login;
}

export function nameOfPerson({ name, login }: NamedPerson): string {
  return name || login;
}

/** What tells a person from their namesakes, and whether they have proved who they are. */
export function notesOn(login: string, name = '', inviter?: string | null): string[] {
  return [...(name ? [login] : []), ...(inviter ? [t('Invited by {who}, pending', { who: inviter })] : [])];
}
