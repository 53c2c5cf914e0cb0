/** Keeps the server's conversion of a video that this browser cannot play. */
import { fileTypeOf } from '../api/file-types';
import type { Entry } from '../api/schema';
import { canPlay, playlistAddress } from '../api/videos';
import type { Place } from '../places/place';
import { conversionKey } from './copy';
import { fetchContent, findVideo } from './requests';

export function isVideo({ name, media_type }: Entry): boolean {
  const format = fileTypeOf(name)?.format ?? 'opaque';
  return format === 'opaque' ? media_type.startsWith('video/') : format === 'video';
}

/** `stored` has the keys of the cache, so that an attempt continues the one before. */
export async function storeConversion(
  cache: Cache,
  stored: Set<string>,
  place: Place,
  entry: Entry,
  signal: AbortSignal,
) {
  // A video that the server cannot convert does not play online either.
  const video = await findVideo(place, entry, signal);
  const side = video?.sides.at(-1);
  if (video && side !== undefined && !canPlay(video)) {
    const address = new URL(playlistAddress(place, entry, side), location.href);
    const playlist = await (await fetchContent(address.href, signal)).text();
    for (const [line] of playlist.matchAll(/^[^#\n].*/gm)) {
      const segment = new URL(line, address);
      const key = conversionKey(entry, `${side}-${segment.searchParams.get('number') ?? ''}`);
      if (!stored.has(key)) await cache.put(key, await fetchContent(segment.href, signal));
    }
    // The file may have another path by the time it is played.
    const pathless = playlist.replace(/\?.*&number=/g, `?side=${side}&number=`);
    await cache.put(conversionKey(entry, 'playlist'), new Response(pathless));
    await cache.put(conversionKey(entry, 'video'), Response.json({ ...video, sides: [side] }));
  }
  await cache.put(conversionKey(entry, 'checked'), new Response());
}
