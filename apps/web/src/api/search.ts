import type { Place } from '../places/place';
import type { Terms } from '../places/terms';
import { callApi } from './request';
import type { Matches, operations } from './schema';

type Query = operations['get_search']['parameters']['query'];

/** Maximum number of hits that the server returns. */
export const HIT_COUNT_MAX = 1000;

const DAY = 24 * 3600 * 1000;
const AGES = { day: DAY, week: 7 * DAY, month: 30 * DAY, year: 365 * DAY };
const SIZES = {
  small: { size_max: 1e6 - 1 },
  medium: { size_min: 1e6, size_max: 1e8 - 1 },
  large: { size_min: 1e8, size_max: 1e9 },
  huge: { size_min: 1e9 + 1 },
};

/** Searches only `folder` if the terms say so, and otherwise all files. */
export function fetchMatches(
  terms: Terms,
  folder: Place,
  limit: number,
  signal: AbortSignal,
): Promise<Matches> {
  const query = queryOf(terms, folder, Date.now());
  const utc_offset = -new Date().getTimezoneOffset();
  return callApi('get', '/search', { params: { query: { ...query, limit, utc_offset } }, signal });
}

/** What search misses in a file; `null` if nothing. */
export async function fetchTextGap({ ns, path }: Place): Promise<string | null> {
  return (await callApi('get', '/search/coverage', { params: { query: { ns, path } } })).text_gap;
}

/** Restores what was last deleted from a place. */
export async function bringBack({ ns, path }: Place): Promise<void> {
  await callApi('post', '/trash/restore', { params: { query: { ns, path } } });
}

export function queryOf(
  { q, kind, owner, time, size, access, scope }: Terms,
  folder: Place,
  now: number,
): Query {
  return {
    q,
    kind: kind || undefined,
    owner: owner || undefined,
    before: time === 'older' ? now - AGES.year : undefined,
    after: time && time !== 'older' ? now - AGES[time] : undefined,
    ...(size && SIZES[size]),
    shared: access ? access === 'shared' : undefined,
    ns: scope ? folder.ns : undefined,
    path: scope ? folder.path : undefined,
  };
}
