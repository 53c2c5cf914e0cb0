import type { Place } from '../places/place';
import { contentAddress } from './files';
import { callApi, send } from './request';
import type { Activities, PastFolder, RestoreResult } from './schema';

export function fetchPast({ ns, path }: Place, time: number, signal: AbortSignal): Promise<PastFolder> {
  return callApi('get', '/past', { params: { query: { ns, path, time } }, signal });
}

/** Restores entries of a folder to a point in time. Newer entries are kept. */
export async function restoreEntries(
  { ns, path }: Place,
  time: number,
  names: readonly string[],
): Promise<RestoreResult[]> {
  return (await callApi('post', '/past', { body: { ns, path, time, names: [...names] } })).results;
}

/** Fetches a file's or folder's activity. The server scans a bounded range, so a page may be empty. */
export async function fetchActivity(
  { ns, path }: Place,
  before: number | undefined,
  signal: AbortSignal,
): Promise<Activities> {
  for (;;) {
    const page = await callApi('get', '/activity', { params: { query: { ns, path, before } }, signal });
    if (page.activities.length > 0 || page.next === null) return page;
    before = page.next;
  }
}

/** The bytes of a version. */
export async function fetchVersion(file: Place, version: number, signal: AbortSignal): Promise<ArrayBuffer> {
  return (await send(new Request(contentAddress(file, false, version), { signal }))).arrayBuffer();
}
