/** Downloads the open file. A live document is ahead of its file, so its text is taken from the screen. */
import { createContext, type RefObject } from 'react';
import type { Entry } from '../../api/schema';
import { fetchBytes } from '../../api/text';
import { nameOf, type Place } from '../../places/place';
import { downloadFile, saveBlob } from '../../state/downloads';
import { decode, encode } from './text/encoding';
import { joinLike, linesOf } from './text/lines';

/** Holds the text of the live document, while one is shown. */
export const ShownTextContext = createContext<RefObject<{ toJSON(): string } | undefined> | undefined>(
  undefined,
);

export async function downloadShown(place: Place, entry: Entry | undefined, text: string | undefined) {
  if (entry === undefined || text === undefined) return downloadFile(place, entry?.name ?? nameOf(place));
  // Without the file's encoding and line endings, the text is still worth having.
  const bytes = await fetchBytes(place, entry.version, AbortSignal.timeout(10_000)).catch(() => undefined);
  const stored = bytes && decode(bytes);
  const encoded = stored && encode(joinLike(stored.text, linesOf(text)), stored.format);
  saveBlob(entry.name, new Blob([encoded ?? text], { type: 'application/octet-stream' }));
}
