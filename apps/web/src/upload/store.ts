import { database, result } from '../state/database';

/** Owner, originating page and upload id. */
export type Key = [owner: string, page: string, id: number];

/** The Background Sync event that continues saved uploads. */
export const SYNC_TAG = 'uploads';

/** The lock that whoever sends a page's uploads holds. */
export function lockOf(page: string): string {
  return `cloudsync.uploads.${page}`;
}

type StoreName = 'facts' | 'files';

/** Files are stored apart from their small, frequently updated state. */
const begin = database('cloudsync.uploads', ['facts', 'files']);

/** Makes all changes or none. */
export async function change(apply: (parts: Record<StoreName, IDBObjectStore>) => unknown): Promise<void> {
  const transaction = await begin('readwrite');
  await new Promise<void>((done, fail) => {
    transaction.oncomplete = () => done();
    transaction.onabort = () => fail(transaction.error ?? new Error('the transaction was aborted'));
    apply({ facts: transaction.objectStore('facts'), files: transaction.objectStore('files') });
  });
}

/** All records with this key prefix, in order. */
export async function list<T>(part: StoreName, start: readonly string[] = []): Promise<[Key, T][]> {
  const store = (await begin()).objectStore(part);
  const range = IDBKeyRange.bound(start, [...start, []]);
  const [keys, values] = await Promise.all([result(store.getAllKeys(range)), result(store.getAll(range))]);
  return keys.map((key, index) => [key as unknown as Key, values[index] as T]);
}
