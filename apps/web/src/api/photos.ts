import type { Place } from '../places/place';
import { callApi } from './request';
import type { PhotoCheck, PhotoPage } from './schema';

export function fetchPhotos(
  folder: Place,
  offset: number,
  limit: number,
  signal: AbortSignal,
): Promise<PhotoPage> {
  const query = {
    ns: folder.ns,
    path: folder.path,
    offset,
    limit,
    utc_offset: -new Date().getTimezoneOffset(),
  };
  return callApi('get', '/photos', { params: { query }, signal });
}

/** For each file, whether it needs no upload. */
export async function checkStored(body: PhotoCheck, signal: AbortSignal): Promise<boolean[]> {
  return (await callApi('post', '/photos/stored', { body, signal })).stored;
}
