import type { Place } from '../places/place';
import { callApi } from './request';
import type { LocalPhoto, PhotoPage } from './schema';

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

/** For each file, whether it is in the folder or elsewhere among the user's files. */
export async function checkStored(
  { ns, path }: Place,
  files: LocalPhoto[],
  signal: AbortSignal,
): Promise<boolean[]> {
  return (await callApi('post', '/photos/stored', { body: { ns, path, files }, signal })).stored;
}
