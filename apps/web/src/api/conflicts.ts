import { API, callApi } from './request';
import type { FileConflict, KeptSide } from './types';

/** The conflicts of the user's home and of the shared folders in it. */
export async function fetchConflicts(): Promise<FileConflict[]> {
  return (await callApi<{ conflicts: FileConflict[] }>('GET', `${API}/conflicts`)).conflicts;
}

/** Fails if the file has changed since the conflict was fetched. */
export function resolveConflict({ id, theirs }: FileConflict, keep: KeptSide): Promise<{ path: string }> {
  return callApi('POST', `${API}/conflicts`, { json: { id, keep, version: theirs?.version } });
}
