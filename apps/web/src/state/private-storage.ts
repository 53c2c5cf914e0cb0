/**
 * Like `localStorage`, for names and texts. All sites share Chromium's file of local storage, where a removed value stays
 * readable. A database is the site's own, so signing out can have it erased.
 */
import { database, result } from './database';

/** `undefined` removes the key. */
type Change = [key: string, value: string | undefined];

const NAME = 'cloudsync.private';
const STORE = 'values';
/** What earlier releases kept in local storage. */
const EARLIER = /^cloudsync\.(draft:|kept$|first-screen$)/;

const transact = database(NAME, [STORE]);
const values = new Map<string, string>();
const listeners = new Set<(key: string) => void>();
let otherTabs: BroadcastChannel | undefined;
/** The keys whose last change the browser has refused to store. */
const refused = new Set<string>();
let isUsable = true;

/** Call it once, before anything is read. Without a database, the values last as long as the tab. */
export async function loadPrivateStorage(): Promise<void> {
  const loaded = readAll().catch(() => void (isUsable = false));
  otherTabs = new BroadcastChannel(NAME);
  otherTabs.onmessage = async ({ data }: MessageEvent<Change>) => {
    await loaded;
    remember(data);
    for (const listener of listeners) listener(data[0]);
  };
  await loaded;
  for (const key of Object.keys(localStorage).filter((each) => EARLIER.test(each))) {
    if (await change([key, localStorage.getItem(key) ?? undefined])) localStorage.removeItem(key);
  }
}

export const privateStorage = {
  keys: () => [...values.keys()],
  getItem: (key: string) => values.get(key),
  /** Returns false if the browser is known not to store it. */
  setItem(key: string, value: string): boolean {
    void change([key, value]);
    return isUsable && !refused.has(key);
  },
  removeItem(key: string) {
    if (values.has(key)) void change([key, undefined]);
  },
  /** Reports the keys that other tabs change. */
  follow: (listener: (key: string) => void) => listeners.add(listener),
};

async function readAll() {
  const store = (await transact()).objectStore(STORE);
  const [keys, texts] = await Promise.all([
    result(store.getAllKeys()),
    result(store.getAll() as IDBRequest<string[]>),
  ]);
  keys.forEach((key, index) => remember([key as string, texts[index]]));
}

function remember([key, value]: Change) {
  if (value === undefined) values.delete(key);
  else values.set(key, value);
}

/** Resolves to whether it was stored. */
async function change([key, value]: Change): Promise<boolean> {
  remember([key, value]);
  otherTabs?.postMessage([key, value]);
  try {
    const transaction = await transact('readwrite');
    await new Promise((done, fail) => {
      transaction.oncomplete = done;
      transaction.onabort = fail;
      const store = transaction.objectStore(STORE);
      if (value === undefined) store.delete(key);
      else store.put(value, key);
      // The tab may be closing.
      transaction.commit();
    });
    refused.delete(key);
  } catch {
    refused.add(key);
  }
  return !refused.has(key);
}
