import type { Place } from '../places/place';
import { callApi } from './request';
import type { HeldLock } from './schema';

/** The locks that cover a folder, and those on its entries. */
export async function fetchLocks({ ns, path }: Place): Promise<HeldLock[]> {
  return (await callApi('get', '/locks', { params: { query: { ns, path } } })).locks;
}

export function takeLock({ ns, path }: Place): Promise<void> {
  return callApi('post', '/locks', { body: { ns, path } });
}

/** With `force`, other people's locks end too. */
export function releaseLock({ ns, path }: Place, force: boolean): Promise<void> {
  return callApi('delete', '/locks', { params: { query: { ns, path, force } } });
}
