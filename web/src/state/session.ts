import { useQuery, useQueryClient } from '@tanstack/react-query';
import { createContext, use } from 'react';
import { fetchSession, signOut } from '../api/account';
import type { Session } from '../api/types';
import { notifyProblem } from './notices';
import { forgetSeen } from './offline';
import { forgetPush } from './push';

export const SESSION = ['session'];

/** `hasEnded`: they have to sign in again, and their page waits for that. */
type Known = Session & { hasEnded?: boolean };

/** Who has signed in: `null` for nobody, `undefined` while that is not known. */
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
    // They may sign in on another page.
    refetchInterval: ({ state }) => (state.data?.hasEnded ? 5000 : false),
  });
}

export const SessionContext = createContext<Session | undefined>(undefined);

/** Who looks at this page; for views behind the sign-in. */
export function useSession(): Session {
  const session = use(SessionContext);
  if (session === undefined) throw new Error('nobody has signed in');
  return session;
}

/** Signs this browser out, and forgets all that it has seen. */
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
