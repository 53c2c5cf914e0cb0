import type { Place } from '../places/place';
import { contentAddress } from './files';
import { offline, parseProblem } from './problem';
import { API, callApi, withQuery } from './request';
import type { Entry, ProblemDocument } from './types';

/** A folder's past contents. */
export interface PastFolder {
  /** The last journal position at that time. */
  seq: number;
  entries: Entry[];
}

export function fetchPast({ ns, path }: Place, time: number, signal: AbortSignal): Promise<PastFolder> {
  return callApi('GET', withQuery(`${API}/past`, { ns, path, time }), { signal });
}

export interface RestoreResult {
  ok: boolean;
  /** The error, if it was not restored. */
  problem?: ProblemDocument;
}

/** Restores entries of a folder to a point in time. Newer entries are kept. */
export async function restoreEntries(
  { ns, path }: Place,
  time: number,
  names: readonly string[],
): Promise<RestoreResult[]> {
  const json = { ns, path, time, names };
  return (await callApi<{ results: RestoreResult[] }>('POST', `${API}/past`, { json })).results;
}

export type ActivityKind = 'created' | 'changed' | 'moved' | 'removed' | 'restored' | 'shared';

/** An activity event. Paths are relative to the namespace, which may be a shared folder. */
export interface Activity {
  seq: number;
  time: number;
  who: string;
  what: ActivityKind;
  path: string;
  /** The path before a move. */
  from?: string;
}

export interface Activities {
  /** Most recent first. */
  activities: Activity[];
  /** Pass as `before` for the next page. */
  next: number | null;
}

/** Fetches a file's or folder's activity. The server scans a bounded range, so a page may be empty. */
export async function fetchActivity(
  { ns, path }: Place,
  before: number | undefined,
  signal: AbortSignal,
): Promise<Activities> {
  for (;;) {
    const page = await callApi<Activities>('GET', withQuery(`${API}/activity`, { ns, path, before }), {
      signal,
    });
    if (page.activities.length > 0 || page.next === null) return page;
    before = page.next;
  }
}

/** The bytes of a version. */
export async function fetchVersion(file: Place, version: number, signal: AbortSignal): Promise<ArrayBuffer> {
  const response = await fetch(contentAddress(file, false, version), { signal }).catch((error: unknown) => {
    throw signal.aborted ? error : offline();
  });
  if (!response.ok) throw parseProblem(response.status, await response.text());
  return response.arrayBuffer();
}
