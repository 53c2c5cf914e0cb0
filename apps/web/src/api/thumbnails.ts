import type { Place } from '../places/place';
import { apiBaseOf, contentAddress } from './files';
import { offline, parseProblem } from './problem';
import { withQuery } from './request';
import type { Entry } from './schema';

/** Formats that the server renders because browsers cannot. Their media types are often missing. */
export const RENDERED = /\.(heic|heif|hif|tiff?|arw|cr[23]|dng|nef|nrw|orf|pef|raf|rw2|sr[2w])$/i;
const VISUAL = /^(image|video)\/|^application\/pdf/;
/** Operating systems report TypeScript files as video. */
const SOURCE = /\.c?ts$/i;

/** Whether it is worth asking for a thumbnail. */
export function hasThumbnail({ kind, size, name, media_type }: Entry): boolean {
  return (
    kind === 'file' && size > 0 && (RENDERED.test(name) || (VISUAL.test(media_type) && !SOURCE.test(name)))
  );
}

/**
 * A thumbnail's URL. It includes the ETag, so browsers can cache the image. Through a link, sizes above 256
 * count as downloads.
 */
export function thumbnailAddress(place: Place, { etag }: Entry, size: 256 | 1024 | 2048): string {
  return withQuery(`${apiBaseOf(place)}/thumbnail`, { ns: place.ns, path: place.path, size, etag });
}

/** The URL of a picture for the viewer: the file itself, or else a rendering that fills the window. */
export function pictureAddress(place: Place, entry: Entry): string {
  if (!RENDERED.test(entry.name)) return contentAddress(place, false, entry.version);
  const pixels = Math.max(innerWidth, innerHeight) * devicePixelRatio;
  return thumbnailAddress(place, entry, pixels > 1024 ? 2048 : 1024);
}

export async function fetchImage(address: string, signal: AbortSignal): Promise<Blob> {
  const response = await fetch(address, { signal, priority: 'low' }).catch((error: unknown) => {
    throw signal.aborted ? error : offline();
  });
  if (!response.ok) throw parseProblem(response.status, await response.text());
  return response.blob();
}
