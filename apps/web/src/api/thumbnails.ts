import type { Place } from '../places/place';
import { fileTypeOf } from './file-types';
import { apiBaseOf, contentAddress } from './files';
import { send, withQuery } from './request';
import type { Entry } from './schema';

/** Whether it is worth asking for a thumbnail. */
export function hasThumbnail({ kind, size, name }: Entry): boolean {
  return kind === 'file' && size > 0 && fileTypeOf(name)?.hasThumbnail === true;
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
  const format = fileTypeOf(entry.name)?.format;
  if (format !== 'rendered' && format !== 'raw') return contentAddress(place, false, entry.version);
  const pixels = Math.max(innerWidth, innerHeight) * devicePixelRatio;
  return thumbnailAddress(place, entry, pixels > 1024 ? 2048 : 1024);
}

export async function fetchImage(address: string, signal: AbortSignal): Promise<Blob> {
  const response = await send(new Request(address, { signal, priority: 'low' }));
  return response.blob();
}
