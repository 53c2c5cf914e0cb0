import { isKept } from '../kept/items';
import type { Place } from '../places/place';
import { isSavingData } from '../state/device';
import { fileTypeOf } from './file-types';
import { apiBaseOf, contentAddress, keptMark } from './files';
import { send, withQuery } from './request';
import type { Entry } from './schema';

/** A rendering of a smaller picture saves nothing. */
const SMALL_SIZE_MAX = 200_000;

/** Whether it is worth asking for a thumbnail. */
export function hasThumbnail({ kind, size, name }: Entry): boolean {
  return kind === 'file' && size > 0 && fileTypeOf(name)?.hasThumbnail === true;
}

/**
 * A thumbnail's URL. It includes the ETag, so it names the content. Through a link, sizes above 256
 * count as downloads.
 */
export function thumbnailAddress(place: Place, { etag }: Entry, size: 256 | 1024 | 2048): string {
  const query = { ns: place.ns, path: place.path, size, etag, ...(size > 256 && keptMark(place)) };
  return withQuery(`${apiBaseOf(place)}/thumbnail`, query);
}

/** The URL of an Office document as a PDF. Through a link, it counts as a download. */
export function previewAddress(place: Place, { etag }: Entry): string {
  return withQuery(`${apiBaseOf(place)}/preview`, {
    ns: place.ns,
    path: place.path,
    etag,
    ...keptMark(place),
  });
}

/** The URL of a picture for the viewer: the file itself, or else a rendering that fills the window. */
export function pictureAddress(place: Place, entry: Entry): string {
  if (isSavingData() && !isKept(place) && hasThumbnail(entry) && entry.size > SMALL_SIZE_MAX)
    return thumbnailAddress(place, entry, 1024);
  if (!needsRendering(entry)) return contentAddress(place, false, entry.version);
  const pixels = Math.max(innerWidth, innerHeight) * devicePixelRatio;
  return thumbnailAddress(place, entry, pixels > 1024 ? 2048 : 1024);
}

/** Whether this is a picture that browsers cannot show. */
export function needsRendering({ name }: Entry): boolean {
  const format = fileTypeOf(name)?.format;
  return format === 'rendered' || format === 'raw';
}

/** Whether this is a document that is shown as a PDF. */
export function needsConversion({ name }: Entry): boolean {
  const format = fileTypeOf(name)?.format;
  return format === 'office' || format === 'rtf';
}

export async function fetchImage(address: string, signal: AbortSignal): Promise<Blob> {
  const response = await send(new Request(address, { signal, priority: 'low' }));
  return response.blob();
}
