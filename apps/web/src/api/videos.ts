import type { Place } from '../places/place';
import { apiBaseOf, keptMark } from './files';
import { callApi, withQuery } from './request';
import type { Entry, Video } from './schema';

/** Fails with the reason if the server cannot convert the video. */
export function fetchVideo(place: Place, { etag }: Entry, signal: AbortSignal): Promise<Video> {
  const { ns, path } = place;
  return callApi('get', '/video', {
    baseUrl: apiBaseOf(place),
    params: { query: { ns, path, etag, ...keptMark(place) } },
    signal,
  });
}

/** The URL of a converted video: in all sizes, or in one. Through a link, playing it counts as a download. */
export function playlistAddress(place: Place, { etag }: Entry, side?: number): string {
  return withQuery(`${apiBaseOf(place)}/video/playlist.m3u8`, {
    ns: place.ns,
    path: place.path,
    etag,
    side,
    ...keptMark(place),
  });
}

/** Whether this browser knows the original's codecs. */
export function canPlay({ media_type }: Video): boolean {
  return document.createElement('video').canPlayType(media_type) !== '';
}
