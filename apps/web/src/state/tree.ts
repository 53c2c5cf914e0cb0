import { fetchEntries } from '../api/files';
import type { Entry } from '../api/schema';
import { withPath, childOf, namesOf, type Place } from '../places/place';

/**
 * Resolves a folder to its namespace, since a shared folder has its own members and trash. Rarely needed, so
 * fetched on demand.
 */
export async function findTree(folder: Place): Promise<Place> {
  if (folder.link !== undefined) return folder;
  let found = withPath(folder, []);
  for (const name of namesOf(folder)) {
    const ns = (await findEntry(found, name))?.ns;
    found = ns === undefined ? childOf(found, name) : { ns, path: '/' };
  }
  return found;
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
