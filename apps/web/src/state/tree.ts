import { fetchEntries } from '../api/files';
import type { Entry } from '../api/schema';
import { withPath, childOf, namesOf, type Place } from '../places/place';

/**
 * Resolves a folder to its namespace, since a shared folder has its own members and trash. Rarely needed, so
 * fetched on demand.
 */
export async function findTree(folder: Place): Promise<Place> {
  if (folder.link !== undefined) return folder;
  return (await findTrees(folder))[0] ?? folder;
}

/** The folder as a path in each namespace on the way to it, innermost first. */
export async function findTrees(folder: Place): Promise<Place[]> {
  let trees = [withPath(folder, [])];
  for (const name of namesOf(folder)) {
    const ns = (await findEntry(trees[0] ?? folder, name))?.ns;
    trees = trees.map((tree) => childOf(tree, name));
    if (ns !== undefined) trees.unshift({ ns, path: '/' });
  }
  return trees;
}

/** The folder on the way to a place that is closed to the user, if there is one. */
export async function findClosed(place: Place): Promise<{ place: Place; entry: Entry } | null> {
  let at = withPath(place, []);
  for (const name of namesOf(place)) {
    const entry = await findEntry(at, name);
    at = childOf(at, name);
    if (entry?.closed) return { place: at, entry };
  }
  return null;
}

async function findEntry(folder: Place, name: string): Promise<Entry | undefined> {
  const { signal } = new AbortController();
  let after: string | undefined;
  for (;;) {
    const { entries, next } = await fetchEntries(folder, after, signal);
    const entry = entries.find((each) => each.name === name);
    if (entry !== undefined || next === null) return entry;
    after = next;
  }
}
