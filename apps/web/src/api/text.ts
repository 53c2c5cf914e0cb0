import type { Place } from '../places/place';
import { contentAddress, uploadAddress } from './files';
import { offline, parseProblem } from './problem';
import type { Entry } from './types';

/** A write's precondition: the file is unchanged, the file does not exist, or none. */
export type Condition = { is: Pick<Entry, 'etag'> } | 'new' | 'any';

/** Fetches the version that an entry describes, even if the file has a newer one. */
export async function fetchBytes(
  place: Place,
  version: number,
  signal?: AbortSignal,
): Promise<Uint8Array<ArrayBuffer>> {
  const init: RequestInit = { credentials: 'same-origin', ...(signal && { signal }) };
  const response = await send(contentAddress(place, false, version), init);
  return new Uint8Array(await response.arrayBuffer());
}

/** Saves a new version of a file. Fails with `changed` or `exists` if the precondition does not hold. */
export async function storeBytes(
  place: Place,
  bytes: Uint8Array<ArrayBuffer>,
  mediaType: string,
  condition: Condition,
): Promise<Entry> {
  const headers: Record<string, string> = { 'Content-Type': mediaType || 'application/octet-stream' };
  if (condition === 'new') headers['If-None-Match'] = '*';
  else if (condition !== 'any') headers['If-Match'] = `"${condition.is.etag}"`;
  const init = { method: 'PUT', headers, body: bytes, credentials: 'same-origin' } as const;
  const response = await send(uploadAddress(place, Date.now()), init);
  return (await response.json()) as Entry;
}

async function send(address: string, init: RequestInit): Promise<Response> {
  const response = await fetch(address, init).catch((error: unknown) => {
    throw init.signal?.aborted ? error : offline();
  });
  if (!response.ok) throw parseProblem(response.status, await response.text());
  return response;
}
