import { queryOptions } from '@tanstack/react-query';
import { fetchRewinds } from '../api/rewinds';
import { HOME } from '../places/place';
import { keys } from './keys';

/** For how many milliseconds a rewind can bring back what was deleted forever. */
export const protectionWindowQuery = queryOptions({
  queryKey: keys.protectionWindow,
  queryFn: async () => (await fetchRewinds(HOME)).window_ms,
});
