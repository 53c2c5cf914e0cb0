import { rightsOf } from '../places/rights';
import { callApi } from './request';
import type { FileConflict, KeptSide, ResolvedConflict } from './schema';
import { fetchShared } from './sharing';

/** `ns` is the shared folder that listed it, unless the user's home did. */
export type ListedConflict = FileConflict & { ns?: string };

/** The conflicts of the user's home, and of the shared folders that they may edit. */
export async function fetchConflicts(): Promise<ListedConflict[]> {
  const [home, shared] = await Promise.all([callApi('get', '/conflicts'), fetchShared()]);
  const all = new Map<string, ListedConflict>(home.conflicts.map((each) => [each.id, each]));
  for (const { ns, name, places, role } of shared) {
    if (places.length > 0 || !rightsOf(role).canChange) continue;
    for (const each of (await callApi('get', '/conflicts', { params: { query: { ns } } })).conflicts)
      if (!all.has(each.id)) all.set(each.id, { ...each, ns, path: name + each.path });
  }
  return [...all.values()];
}

/** Fails if the file has changed since the conflict was fetched. */
export function resolveConflict(
  { ns, id, theirs }: ListedConflict,
  keep: KeptSide,
): Promise<ResolvedConflict> {
  return callApi('post', '/conflicts', { body: { ns, id, keep, version: theirs?.version } });
}
