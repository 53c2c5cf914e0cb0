import { callApi } from './request';
import type { FileConflict, KeptSide, ResolvedConflict } from './schema';

/** The conflicts of the user's home and of the shared folders in it. */
export async function fetchConflicts(): Promise<FileConflict[]> {
  return (await callApi('get', '/conflicts')).conflicts;
}

/** Fails if the file has changed since the conflict was fetched. */
export function resolveConflict({ id, theirs }: FileConflict, keep: KeptSide): Promise<ResolvedConflict> {
  return callApi('post', '/conflicts', { body: { id, keep, version: theirs?.version } });
}
