import { useQuery, useQueryClient, type Query, type QueryClient } from '@tanstack/react-query';
import { createContext, use } from 'react';
import { fetchSession } from '../api/account';
import type { Session } from '../api/schema';
import { discardUnsent, unsentEdits } from '../collab/unsent';
import { changeItems, keptItems } from '../kept/items';
import { dropCopies } from '../kept/keeper';
import { forgetBackup } from '../photos/progress';
import type { View } from '../places/address';
import { replaceView } from '../places/router';
import { quoted } from '../text/text';
import { forgetUploads, uploadsElsewhere } from '../upload/saved';
import { counted, t } from '../words/words';
import { signOutAndErase } from './erase';
import { forgetFirstScreen } from './first-screen';
import { keys } from './keys';
import { forgetLeftovers, unsentNames } from './leftovers';
import { notify, notifyProblem } from './notices';
import { clearCachedResponses } from './offline';
import { forgetPush } from './push';
import { confirm } from './questions';
import { SITE_KEY } from './site';

/** Tells the other tabs the home of the user who has signed out. */
const SIGN_OUT_CHANNEL = 'cloudsync.sign-out';
/** More files are only counted in the question before signing out. */
const NAME_COUNT_MAX = 10;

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

/** Signs this browser out, and removes all that it has of the user. It asks first if that includes unsent work. */
export function useSignOut() {
  const client = useQueryClient();
  return async () => {
    const session = client.getQueryData<Session | null>(keys.session);
    const [login, home] = [session?.login ?? '', session?.home ?? ''];
    if (!(await mayLoseUnsent(login, home))) return;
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

async function mayLoseUnsent(login: string, home: string): Promise<boolean> {
  // Without storage, nothing is stored.
  const stored = [unsentEdits(login), uploadsElsewhere(home)].map((names) => names.catch(() => []));
  const names = [...new Set([...(await Promise.all(stored)).flat(), ...unsentNames(login)])];
  if (names.length === 0) return true;
  const files = names.length > NAME_COUNT_MAX ? counted(names.length, 'file') : names.map(quoted).join(', ');
  return confirm({
    title: t('Sign out and lose unsaved changes?'),
    text: t(
      'Your changes to {files} have not reached the server. Signing out removes them from this browser.',
      { files },
    ),
    submit: t('Sign out'),
  });
}

async function leave(client: QueryClient, login: string, home: string) {
  forgetBackup();
  void forgetPush();
  await discardUnsent(login);
  await forgetUploads(home).catch(() => undefined);
  await forgetFiles();
  forgetLeftovers(login, home);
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
