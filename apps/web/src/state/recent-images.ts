/** The latest pictures, in memory, since the server keeps them out of the browser's cache. */
import { holders } from './leftovers';

/** Thousands of tiles, or the neighbours of a large photo. */
const SIZE_MAX = 64e6;

/** The least recently kept comes first. A key names the content. */
const images = new Map<string, Blob>();
let size = 0;

function shrinkTo(limit: number) {
  for (const [key, image] of images) {
    if (size <= limit) return;
    images.delete(key);
    size -= image.size;
  }
}

holders.add({ forget: () => shrinkTo(0) });

export function recentImage(key: string): Blob | undefined {
  return images.get(key);
}

export function keepImage(key: string, image: Blob) {
  size += image.size - (images.get(key)?.size ?? 0);
  images.delete(key);
  images.set(key, image);
  shrinkTo(SIZE_MAX);
}
