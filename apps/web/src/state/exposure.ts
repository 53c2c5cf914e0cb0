/** Finds what other people would lose access to if entries were deleted. */
import { fetchEntry, isFolder } from '../api/files';
import { toProblem } from '../api/problem';
import type { Entry, Link } from '../api/schema';
import { fetchAccess, fetchLinks, fetchOwnShares } from '../api/sharing';
import { childOf, isWithin, nameOf, type Place } from '../places/place';
import { rightsOf } from '../places/rights';

/** In somebody else's folder each entry costs requests, so only this many are looked at. */
const FOREIGN_COUNT_MAX = 20;

/** The names of the shared folders and linked files among the entries, or inside them. */
export async function findExposed(folder: Place, entries: readonly Entry[]): Promise<string[]> {
  if (folder.link !== undefined) return [];
  const [{ role }, links, shares] = await Promise.all([
    fetchEntry(folder),
    fetchLinks(),
    entries.some(isFolder) ? fetchOwnShares() : [],
  ]);
  const ids = new Set(entries.map(({ id }) => id));
  const folders = entries.filter(isFolder).map(({ name }) => childOf(folder, name));
  const isInside = (place: Place) => folders.some((top) => isWithin(place, top));
  const linked = links.filter(isLive).flatMap(({ item, place }) => {
    if (!place) return [];
    const at = place.ns === 'home' ? { path: place.path } : place;
    return ids.has(item) || isInside(at) ? [nameOf(at)] : [];
  });
  const shared = shares.filter(({ members, path }) => members > 0 && path !== null && isInside({ path }));
  const isOwnHome = role === 'owner' && folder.ns === undefined;
  const foreign = isOwnHome ? [] : await findForeign(folder, entries, rightsOf(role).canShare);
  return [...new Set([...linked, ...shared.map(({ name }) => name), ...foreign])];
}

/** Outside the user's home, members and other people's links can only be listed item by item. */
async function findForeign(folder: Place, entries: readonly Entry[], isManager: boolean): Promise<string[]> {
  const suspects = [
    ...entries.filter(({ shared }) => shared),
    ...entries.filter((entry) => isManager && !isFolder(entry)),
  ];
  const isExposed = async ({ name, ns }: Entry) => {
    try {
      if (ns !== undefined && (await fetchAccess(ns)).grants.length > 0) return true;
      return (await fetchLinks(childOf(folder, name))).some(isLive);
    } catch (error) {
      // Only managers see who has access to a shared folder, so others must assume that somebody has.
      if (toProblem(error).code === 'denied') return true;
      throw error;
    }
  };
  const looked = suspects.slice(0, FOREIGN_COUNT_MAX);
  const found = await Promise.all(looked.map(isExposed));
  return looked.filter((_, index) => found[index]).map(({ name }) => name);
}

function isLive({ expires, is_lapsed }: Link): boolean {
  return !is_lapsed && (expires ?? Infinity) > Date.now();
}
