/** What the server says now. The service worker would otherwise answer with the very copy that is to be checked. */
import { withoutSyncRecords } from '../api/files';
import { toProblem } from '../api/problem';
import { callApi, send } from '../api/request';
import type { Details, Entry, Item, Listing, Video } from '../api/schema';
import type { Place } from '../places/place';
import { UNCACHED_HEADER } from './copy';

/** A request that hangs would hold up all other items. */
const SILENCE_MAX_MS = 30_000;

const headers = { [UNCACHED_HEADER]: '1' };

function options(signal: AbortSignal) {
  return { headers, signal: AbortSignal.any([signal, AbortSignal.timeout(SILENCE_MAX_MS)]) };
}

/** It changes when the server is restored from a backup. */
export async function fetchHistory(signal: AbortSignal): Promise<string> {
  return (await callApi('get', '/site', options(signal))).history;
}

export function findEntry({ ns, path }: Place, signal: AbortSignal): Promise<Details | undefined> {
  return callApi('get', '/entry', { params: { query: { ns, path } }, ...options(signal) }).catch(
    ignoreMissing,
  );
}

export function findItem(id: string, signal: AbortSignal): Promise<Item | undefined> {
  return callApi('get', '/items/{id}', { params: { path: { id } }, ...options(signal) }).catch(ignoreMissing);
}

export function findVideo(
  { ns, path }: Place,
  { etag }: Entry,
  signal: AbortSignal,
): Promise<Video | undefined> {
  return callApi('get', '/video', { params: { query: { ns, path, etag } }, ...options(signal) }).catch(
    ignoreMissing,
  );
}

export async function fetchPage(
  { ns, path }: Place,
  page: { limit: number; after?: string | undefined },
  signal: AbortSignal,
): Promise<Listing> {
  return withoutSyncRecords(
    await callApi('get', '/entries', { params: { query: { ns, path, ...page } }, ...options(signal) }),
  );
}

export function fetchContent(address: string, signal: AbortSignal): Promise<Response> {
  return send(new Request(address, { headers, signal, cache: 'no-store' }));
}

/** For what is deleted, or no longer shared. */
export function ignoreMissing(error: unknown): undefined {
  if (!['not_found', 'denied'].includes(toProblem(error).code)) throw error;
  return undefined;
}
