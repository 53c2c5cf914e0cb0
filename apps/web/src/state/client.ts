import { MutationCache, QueryCache, QueryClient } from '@tanstack/react-query';
import { withoutSyncRecords } from '../api/files';
import { Problem } from '../api/problem';
import { HOME } from '../places/place';
import type { Folder } from './folder';
import { keys } from './keys';
import type { LastSeen } from './last-seen';
import { notifyProblem } from './notices';
import { SITE_KEY } from './site';

const TRIES_MAX = 3;

/** Creates the query cache. An error may show that the user has to sign in again, or to set up a second factor. */
export function createClient(lastSeen?: LastSeen): QueryClient {
  const onError = (error: Error) => {
    if (error instanceof Problem && (error.code === 'sign_in_needed' || error.reason === 'codes_required'))
      void client.invalidateQueries({ queryKey: keys.session });
  };
  const client: QueryClient = new QueryClient({
    queryCache: new QueryCache({ onError }),
    mutationCache: createMutationCache(onError),
    defaultOptions: {
      queries: {
        // Ignore the browser's online status: a local server needs no internet.
        networkMode: 'always',
        retry: (count, error) => error instanceof Problem && error.isTransient && count < TRIES_MAX,
        retryDelay: (count, error) => (error instanceof Problem && error.retryAfter) || 300 * 2 ** count,
      },
      mutations: { networkMode: 'always' },
    },
  });
  if (lastSeen) restore(client, lastSeen);
  return client;
}

/** A form shows the failure of its change. If it was closed meanwhile, or has sent another, a notice does. */
function createMutationCache(onError: (error: Error) => void): MutationCache {
  const unwatched = new WeakSet<object>();
  const cache = new MutationCache({
    onError: (error, _variables, _result, mutation) => {
      onError(error);
      if (unwatched.has(mutation) && mutation.options.onError !== notifyProblem) notifyProblem(error);
    },
  });
  cache.subscribe((event) => {
    if (event.type === 'observerRemoved') unwatched.add(event.mutation);
    if (event.type === 'observerAdded') unwatched.delete(event.mutation);
  });
  return cache;
}

function restore(client: QueryClient, { session, site, home, details }: LastSeen) {
  const folder: Folder | undefined = home && { ...withoutSyncRecords(home), isComplete: home.next === null };
  client.setQueryData(keys.session, { ...session, isRestored: true });
  client.setQueryData([SITE_KEY], site);
  client.setQueryData(keys.folder(HOME), folder);
  client.setQueryData(keys.details(HOME), details);
  void client.invalidateQueries();
}
