import type { Place } from '../places/place';
import { apiBaseOf } from './files';
import { callApi, withQuery } from './request';
import type { DocumentRights } from './schema';

/** A file by its id, and the link through which a guest reaches it. */
export interface FileId extends Pick<Place, 'link'> {
  id: string;
}

function optionsFor({ id, link }: FileId) {
  return { baseUrl: apiBaseOf({ link, path: '/' }), params: { path: { id } } };
}

/** The URL of a live document's WebSocket. */
export function socketAddress(file: FileId, generation: string | undefined): string {
  const address = `${optionsFor(file).baseUrl}/collab/${encodeURIComponent(file.id)}`;
  return location.origin.replace(/^http/, 'ws') + withQuery(address, { status: true, generation });
}

/** Throws the error that a browser hides when it is refused a WebSocket. */
export function checkDocument(file: FileId, signal: AbortSignal): Promise<DocumentRights> {
  return callApi('get', '/collab/{id}', { ...optionsFor(file), signal });
}

/** Merges the changes from `base` to `text` into the file, or else puts `text` in the conflict list. */
export async function mergeText(file: FileId, base: string, text: string): Promise<{ isConflict: boolean }> {
  const { outcome } = await callApi('post', '/collab/{id}', { ...optionsFor(file), body: { base, text } });
  return { isConflict: outcome === 'conflict' };
}
