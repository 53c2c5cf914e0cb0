import { useQuery, useQueryClient } from '@tanstack/react-query';
import { createContext, use } from 'react';
import { fetchSession, signOut } from '../api/account';
import type { Session } from '../api/types';
import { notifyProblem } from './notices';
import { forgetSeen } from './offline';
import { forgetPush } from './push';

export const SESSION = ['session'];

/** `hasEnded` means that the page is waiting for the user to sign in again. */
type Known = Session & { hasEnded?: boolean };

/** The session: `null` if signed out, `undefined` while loading. */
export function useSessionQuery() {
  const client = useQueryClient();
  return useQuery({
    queryKey: SESSION,
    queryFn: async ({ signal }): Promise<Known | null> => {
      const session = await fetchSession(signal);
      const known = client.getQueryData<Known | null>(SESSION);
      return session ?? (known ? { ...known, hasEnded: true } : null);
    },
    staleTime: 10_000,
    // The user may sign in from another tab.
    refetchInterval: ({ state }) => (state.data?.hasEnded ? 5000 : false),
  });
}

export const SessionContext = createContext<Session | undefined>(undefined);

/** The signed-in user, for views that require one. */
export function useSession(): Session {
  const session = use(SessionContext);
  if (session === undefined) throw new Error('no user is signed in');
  return session;
}

/** Signs this browser out and clears its cached data. */
export function useSignOut() {
  const client = useQueryClient();
  return async () => {
    try {
      await signOut();
    } catch (error) {
      notifyProblem(error);
      return;
    }
    void forgetPush();
    await forgetSeen();
    client.setQueryData(SESSION, null);
    client.removeQueries({ predicate: ({ queryKey }) => queryKey[0] !== SESSION[0] });
  };
}
