import type { Place } from '../places/place';
import { apiBaseOf, contentAddress } from './files';
import { callApi, send } from './request';
import type { Entry } from './schema';

/** A write's precondition: the file is unchanged, the file does not exist, or none. */
export type Condition = { is: Pick<Entry, 'etag'> } | 'new' | 'any';

/** Fetches the version that an entry describes, even if the file has a newer one. */
export async function fetchBytes(
  place: Place,
  version: number,
  signal?: AbortSignal,
): Promise<Uint8Array<ArrayBuffer>> {
  const response = await send(new Request(contentAddress(place, false, version), { signal }));
  return new Uint8Array(await response.arrayBuffer());
}

/** Saves a new version of a file. Fails with `changed` or `exists` if the precondition does not hold. */
export function storeBytes(
  place: Place,
  bytes: Uint8Array<ArrayBuffer>,
  mediaType: string,
  condition: Condition,
): Promise<Entry> {
  return callApi('put', '/content', {
    baseUrl: apiBaseOf(place),
    params: {
      query: { ns: place.ns, path: place.path, modified: Date.now() },
      header: {
        'If-None-Match': condition === 'new' ? '*' : undefined,
        'If-Match': typeof condition === 'object' ? `"${condition.is.etag}"` : undefined,
      },
    },
    headers: { 'Content-Type': mediaType || 'application/octet-stream' },
    // The document describes raw bytes as an array of numbers.
    body: [],
    bodySerializer: () => bytes,
  });
}
