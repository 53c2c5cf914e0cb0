/** Favourites and recent items. The server keeps them by id, so they follow renames and reach every device. */
import { useQuery, useQueryClient, type QueryClient } from '@tanstack/react-query';
import { use, useEffect } from 'react';
import { changeMark, fetchMarks } from '../api/items';
import { toProblem } from '../api/problem';
import type { Entry, MarkOperation } from '../api/schema';
import type { Place } from '../places/place';
import { keys } from './keys';
import { notifyProblem } from './notices';
import { SessionContext, useSession } from './session';

export type MarkKind = 'favourites' | 'recent';

/** The server looks up every marked item, which is too much work for each folder that is opened. */
const FAVOURITES_STALE_TIME = 60_000;

export function useMarks() {
  return useQuery({ queryKey: keys.marks, queryFn: fetchMarks });
}

/** The user's favourites, for menus. Link guests have none. */
export function useFavourites() {
  const client = useQueryClient();
  const { data } = useQuery({
    queryKey: keys.favourites,
    queryFn: async () => (await fetchMarks()).favourites.map(({ id }) => id),
    enabled: use(SessionContext) !== undefined,
    staleTime: FAVOURITES_STALE_TIME,
  });
  return {
    has: ({ id }: Pick<Entry, 'id'>) => data?.includes(id) === true,
    set: (place: Place, isFavourite: boolean) =>
      mark(client, isFavourite ? 'favourite' : 'unfavourite', place),
  };
}

export function removeMark(client: QueryClient, kind: MarkKind, place: Place): Promise<void> {
  return mark(client, kind === 'recent' ? 'forget' : 'unfavourite', place);
}

function mark(client: QueryClient, op: MarkOperation, place: Place): Promise<void> {
  return changeMark(op, place).then(() => refresh(client, keys.allMarks), notifyProblem);
}

/** Puts an item at the top of the recent ones. The user did not ask for this, so a failure is not reported. */
export function markOpened(client: QueryClient, place: Place) {
  changeMark('open', place).then(
    () => refresh(client, keys.marks),
    () => undefined,
  );
}

/** Invalidating alone would keep the answer to a first request that is still on its way. */
async function refresh(client: QueryClient, queryKey: readonly string[]) {
  await client.cancelQueries({ queryKey });
  await client.invalidateQueries({ queryKey });
}

/** Moves the marks that earlier releases kept in this browser to the server. */
export function useStoredMarks() {
  const client = useQueryClient();
  const { home } = useSession();
  useEffect(() => {
    const carry = async (kind: MarkKind) => {
      if (await carryOver(kind, `cloudsync.${kind}.${home}`)) await refresh(client, keys.allMarks);
    };
    for (const kind of ['favourites', 'recent'] as const) carry(kind).catch(() => undefined);
  }, [client, home]);
}

/** Returns whether anything was stored. What the server cannot take now stays for the next visit. */
async function carryOver(kind: MarkKind, key: string): Promise<boolean> {
  const text = localStorage.getItem(key);
  if (text === null) return false;
  // Newest first. More recent items were stored than shown.
  const stored = (JSON.parse(text) as { place: Place }[]).slice(0, kind === 'recent' ? 50 : undefined);
  for (let oldest = stored.pop(); oldest !== undefined; oldest = stored.pop()) {
    try {
      await changeMark(kind === 'recent' ? 'open' : 'favourite', oldest.place);
    } catch (error) {
      if (!['not_found', 'denied', 'invalid'].includes(toProblem(error).code)) return true;
    }
    localStorage.setItem(key, JSON.stringify(stored));
  }
  localStorage.removeItem(key);
  return true;
}
