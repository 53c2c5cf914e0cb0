import { useQuery, useQueryClient, type Query } from '@tanstack/react-query';
import { createContext, use } from 'react';
import { fetchSession, signOut } from '../api/account';
import type { Session } from '../api/schema';
import { countUnsent, discardUnsent } from '../collab/unsent';
import { changeItems, keptItems } from '../kept/items';
import { dropCopies } from '../kept/keeper';
import { forgetBackup } from '../photos/progress';
import type { View } from '../places/address';
import { replaceView } from '../places/router';
import { counted, t } from '../words/words';
import { forgetFirstScreen } from './first-screen';
import { keys } from './keys';
import { notify, notifyProblem } from './notices';
import { clearCachedResponses } from './offline';
import { forgetPush } from './push';
import { confirm } from './questions';
import { SITE_KEY } from './site';

/**
 * `isExpired` means that the page is waiting for the user to sign in again, and `isRestored` that the server has not
 * confirmed the session yet.
 */
type CachedSession = Session & { isExpired?: boolean; isRestored?: boolean };

/** The session: `null` if signed out, `undefined` while loading. */
export function useSessionQuery() {
  const client = useQueryClient();
  return useQuery({
    queryKey: keys.session,
    queryFn: async ({ signal }): Promise<CachedSession | null> => {
      const session = await fetchSession(signal);
      const cached = client.getQueryData<CachedSession | null>(keys.session);
      if (session === null) forgetFiles().catch(() => undefined);
      if (cached?.isRestored && cached.home !== session?.home) {
        forgetFirstScreen();
        client.removeQueries({ predicate: isUserQuery });
        return session;
      }
      return session ?? (cached ? { ...cached, isExpired: true } : null);
    },
    staleTime: 10_000,
    // The user may sign in from another tab.
    refetchInterval: ({ state }) => (state.data?.isExpired ? 5000 : false),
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
    const login = client.getQueryData<Session | null>(keys.session)?.login ?? '';
    const unsentCount = await countUnsent(login);
    const question = {
      title: t('Sign out and lose unsaved changes?'),
      text: t(
        'Your changes to {files} have not reached the server. Signing out removes them from this browser.',
        { files: counted(unsentCount, 'file') },
      ),
      submit: t('Sign out'),
    };
    if (unsentCount > 0 && !(await confirm(question))) return;
    const hadCopies = keptItems.get().length > 0;
    changeItems(() => []);
    try {
      await signOut();
    } catch (error) {
      await forgetFiles();
      if (hadCopies) notify(t('Your offline files were removed, but you are still signed in.'));
      notifyProblem(error);
      return;
    }
    forgetBackup();
    void forgetPush();
    await discardUnsent(login);
    await forgetFiles();
    client.setQueryData(keys.session, null);
    client.removeQueries({ predicate: isUserQuery });
  };
}

/** Leaves nothing of the user's files on a device that is no longer signed in. */
async function forgetFiles() {
  forgetFirstScreen();
  await clearCachedResponses();
  await dropCopies();
}

/** Whether a query holds a user's data, which the next user must not see. */
export function isUserQuery({ queryKey: [first] }: Query): boolean {
  return first !== keys.session[0] && first !== SITE_KEY;
}

/** Returns a function that continues as the user who has just signed in. */
export function useEnter() {
  const client = useQueryClient();
  return async (view: View) => {
    client.removeQueries({ predicate: isUserQuery });
    await client.resetQueries({ queryKey: keys.session });
    // The address holds a secret, which must not stay in the history.
    replaceView(view);
  };
}
