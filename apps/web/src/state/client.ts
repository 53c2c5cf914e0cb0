import { MutationCache, QueryCache, QueryClient } from '@tanstack/react-query';
import { Problem } from '../api/problem';
import { keys } from './keys';

const TRIES_MAX = 3;

/** Creates the query cache. A signed-out error prompts the user to sign in again. */
export function createClient(): QueryClient {
  const onError = (error: Error) => {
    if (error instanceof Problem && error.code === 'sign_in_needed')
      void client.invalidateQueries({ queryKey: keys.session });
  };
  const client: QueryClient = new QueryClient({
    queryCache: new QueryCache({ onError }),
    mutationCache: new MutationCache({ onError }),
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
  return client;
}
