import { useQuery, useQueryClient, type Query, type QueryClient } from '@tanstack/react-query';
import { createContext, use, useEffect } from 'react';
import { fetchSession } from '../api/account';
import type { Session } from '../api/schema';
import { discardUnsent } from '../collab/unsent';
import { changeItems, keptItems } from '../kept/items';
import { dropCopies } from '../kept/keeper';
import { forgetBackup } from '../photos/progress';
import type { View } from '../places/address';
import { replaceView } from '../places/router';
import { forgetUploads } from '../upload/saved';
import { t } from '../words/words';
import { signOutAndErase } from './erase';
import { forgetFirstScreen } from './first-screen';
import { keys } from './keys';
import { forgetLeftovers } from './leftovers';
import { notify, notifyProblem } from './notices';
import { clearCachedResponses } from './offline';
import { forgetPush } from './push';
import { SITE_KEY } from './site';
import { awaitedWork, waitForUnsent } from './unsent-work';

/** Tells the other tabs the home of the user who has signed out. */
const SIGN_OUT_CHANNEL = 'cloudsync.sign-out';

/**
 * `isExpired` means that the page is waiting for the user to sign in again, `lacksCodes` that a required second
 * factor is why, and `isRestored` that the server has not confirmed the session yet.
 */
type CachedSession = Session & { isExpired?: boolean; lacksCodes?: boolean; isRestored?: boolean };

/** Storage that is erased during a request may never answer it, but has nothing left to remove either. */
const REMOVAL_WAIT_MS = 3000;

/**
 * Once its storage is erased, a page's locks no longer hold against new tabs and workers, which would send its uploads
 * too. So it loads again for the next user.
 */
let hasLeft = false;

/** The session: `null` if signed out, `undefined` while loading. */
export function useSessionQuery() {
  const client = useQueryClient();
  const query = useQuery({
    queryKey: keys.session,
    queryFn: async ({ signal }): Promise<CachedSession | null> => {
      let lacksCodes = false;
      const session = await fetchSession(signal, ({ reason }) => (lacksCodes = reason === 'codes_required'));
      const cached = client.getQueryData<CachedSession | null>(keys.session);
      if (session === null) forgetFiles().catch(() => undefined);
      if (cached?.isRestored && cached.home !== session?.home) {
        forgetFirstScreen();
        client.removeQueries({ predicate: isUserQuery });
        return session;
      }
      return session ?? (cached ? { ...cached, isExpired: true, lacksCodes } : null);
    },
    staleTime: 10_000,
    // The user may sign in from another tab.
    refetchInterval: ({ state }) => (state.data?.isExpired ? 5000 : false),
  });
  const isSignedIn = Boolean(query.data);
  useEffect(() => {
    if (isSignedIn && hasLeft) location.reload();
  }, [isSignedIn]);
  return query;
}

export const SessionContext = createContext<Session | undefined>(undefined);

/** The signed-in user, for views that require one. */
export function useSession(): Session {
  const session = use(SessionContext);
  if (session === undefined) throw new Error('no user is signed in');
  return session;
}

/** Signs this browser out, and removes all that it has of the user. It waits for unsent work first. */
export function useSignOut() {
  const client = useQueryClient();
  return async () => {
    const session = client.getQueryData<Session | null>(keys.session);
    const [login, home] = [session?.login ?? '', session?.home ?? ''];
    if (!(await waitForUnsent(login, home))) return;
    const hadCopies = keptItems.get().length > 0;
    changeItems(() => []);
    try {
      await signOutAndErase(login, home);
    } catch (error) {
      await forgetFiles();
      if (hadCopies) notify(t('Your offline files were removed, but you are still signed in.'));
      notifyProblem(error);
      return;
    }
    await leave(client, login, home);
    new BroadcastChannel(SIGN_OUT_CHANNEL).postMessage(home);
  };
}

/** Leaves when another tab signs out. Otherwise this one would keep the user's work, and store it again. */
export function followSignOut(client: QueryClient) {
  new BroadcastChannel(SIGN_OUT_CHANNEL).onmessage = ({ data }: MessageEvent<string>) => {
    const session = client.getQueryData<Session | null>(keys.session);
    if (session?.home === data) void leave(client, session.login, data);
  };
}

async function leave(client: QueryClient, login: string, home: string) {
  awaitedWork.get()?.answer(false);
  forgetBackup();
  void forgetPush();
  const removed = Promise.allSettled([discardUnsent(login), forgetUploads(home), forgetFiles()]);
  await Promise.race([removed, new Promise((done) => setTimeout(done, REMOVAL_WAIT_MS))]);
  forgetLeftovers(login, home);
  hasLeft = true;
  client.setQueryData(keys.session, null);
  client.removeQueries({ predicate: isUserQuery });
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
