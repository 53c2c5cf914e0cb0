import type { Place } from '../places/place';
import { apiBaseOf } from './files';
import { send, withQuery } from './request';

/** A file by its id, and the link through which a guest reaches it. */
export interface FileId extends Pick<Place, 'link'> {
  id: string;
}

function addressOf({ id, link }: FileId): string {
  return `${apiBaseOf({ link, path: '/' })}/collab/${encodeURIComponent(id)}`;
}

/** The URL of a live document's WebSocket. */
export function socketAddress(file: FileId, generation: string | undefined): string {
  return location.origin.replace(/^http/, 'ws') + withQuery(addressOf(file), { status: true, generation });
}

/** Throws the error that a browser hides when it is refused a WebSocket. */
export async function checkDocument(file: FileId, signal: AbortSignal): Promise<void> {
  await send(new Request(addressOf(file), { signal }));
}

/** Merges the changes from `base` to `text` into the file, or else puts `text` in the conflict list. */
export async function mergeText(file: FileId, base: string, text: string): Promise<{ isConflict: boolean }> {
  const request = {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ base, text }),
  };
  const { outcome } = (await (await send(new Request(addressOf(file), request))).json()) as {
    outcome: string;
  };
  return { isConflict: outcome === 'conflict' };
}
