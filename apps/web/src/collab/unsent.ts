/**
 * Keeps unacknowledged edits in the browser. A record never changes: a newer one replaces it under a new key.
 * So a tab can only ever delete what it has read. Loads with the app, and therefore must not import Yjs.
 */
import type { FileId } from '../api/collab';
import { database, result } from '../state/database';
import type { Snapshot } from './Replica';

export interface LiveFile extends FileId {
  /** Whose edits these are: a login, or `link/TOKEN` for a guest. */
  owner: string;
  name: string;
}

export interface Unsent extends Snapshot {
  file: LiveFile;
  generation: string | undefined;
}

/** A text that has lost a conflict, for somebody who has no list of conflicts. It is never sent again. */
interface SetAside {
  file: LiveFile;
  text: string;
}

type Kept = Unsent | SetAside;

type Key = [owner: string, file: string, tab: string, number: number];

const STORE = 'edits';
const LOCK_PREFIX = 'cloudsync.tab.';
const THIS_TAB = crypto.getRandomValues(new Uint32Array(4)).join('-');
/** Plain HTTP has no locks. There, an open tab's edits may also be sent by another, which does no harm. */
const locks = 'locks' in navigator ? navigator.locks : undefined;

const transact = database('cloudsync.edits', [STORE]);
let tabLock: Promise<unknown> | undefined;
let recordCount = 0;
/** The records of other tabs that this one has taken over. */
const claimed = new Set<string>();

/** The documents that this tab is connected to, or is trying to. */
export const running = new Set<{ keep: () => Promise<void>; close: () => void }>();

export function ownerOf(login: string | undefined, link: string | undefined): string {
  return login ?? (link === undefined ? '' : `link/${link}`);
}

/** The records of one replica. */
export class Keeper {
  readonly #keys = new Set<Key>();

  /** Takes over what closed tabs have left of a file, as far as it is of one generation. */
  async claim({ owner, id }: LiveFile): Promise<Unsent[]> {
    const keys = await abandonedKeys([owner, id]);
    const store = (await begin()).objectStore(STORE);
    const found = await Promise.all(
      keys.map((key) => result(store.get(key) as IDBRequest<Kept | undefined>)),
    );
    const records: Unsent[] = [];
    keys.forEach((key, index) => {
      const record = found[index];
      if (!record || !('edits' in record) || claimed.has(key.join())) return;
      if (record.generation !== (records[0] ?? record).generation) return;
      claimed.add(key.join());
      this.#keys.add(key);
      records.push(record);
    });
    return records;
  }

  /** Replaces the records, or removes them. Returns false if the browser's storage is full or forbidden. */
  async replace(record?: Kept): Promise<boolean> {
    const old = [...this.#keys];
    if (old.length === 0 && record === undefined) return true;
    const key: Key | undefined = record && [record.file.owner, record.file.id, THIS_TAB, ++recordCount];
    if (key) this.#keys.add(key);
    try {
      await change((store) => {
        for (const each of old) store.delete(each);
        if (key) store.put(record, key);
      });
    } catch {
      return false;
    }
    for (const each of old) this.#keys.delete(each);
    return true;
  }
}

/** What closed tabs have left: the files with edits to send, and the texts to offer, which this tab takes over. */
export async function abandoned(owner: string) {
  const keys = await abandonedKeys([owner]);
  const store = (await begin()).objectStore(STORE);
  const read = async (key: Key) =>
    [key, await result(store.get(key) as IDBRequest<Kept | undefined>)] as const;
  const files = new Map<string, LiveFile>();
  const texts: (SetAside & { discard: () => Promise<unknown> })[] = [];
  for (const [key, record] of await Promise.all(keys.map(read))) {
    if (record === undefined || claimed.has(key.join())) continue;
    if ('edits' in record) files.set(record.file.id, record.file);
    else {
      claimed.add(key.join());
      texts.push({ ...record, discard: () => change((all) => all.delete(key)).catch(() => undefined) });
    }
  }
  return { files: [...files.values()], texts };
}

/** The names of the files with edits that no tab has had acknowledged. */
export async function unsentEdits(owner: string): Promise<string[]> {
  await Promise.all([...running].map((each) => each.keep()));
  const store = (await begin()).objectStore(STORE);
  const records = await result(store.getAll(rangeOf([owner])) as IDBRequest<Kept[]>);
  return records.flatMap((record) => ('edits' in record ? record.file.name : []));
}

export async function ownersOfEdits(): Promise<string[]> {
  return (await keysOf([])).map(([owner]) => owner);
}

export async function discardUnsent(owner: string): Promise<void> {
  for (const each of running) each.close();
  // Without storage there is nothing to discard.
  await change((store) => store.delete(rangeOf([owner]))).catch(() => undefined);
}

async function abandonedKeys(prefix: string[]): Promise<Key[]> {
  const keys = await keysOf(prefix);
  if (keys.length === 0) return [];
  const held = (await locks?.query())?.held?.map(({ name }) => name) ?? [];
  const isOpen = (tab: string) => tab === THIS_TAB || held.includes(LOCK_PREFIX + tab);
  return keys.filter((key) => !isOpen(key[2]) && !claimed.has(key.join()));
}

async function keysOf(prefix: string[]): Promise<Key[]> {
  const store = (await begin()).objectStore(STORE);
  return (await result(store.getAllKeys(rangeOf(prefix)))) as unknown as Key[];
}

function rangeOf(prefix: string[]): IDBKeyRange {
  return IDBKeyRange.bound(prefix, [...prefix, []]);
}

function begin(mode?: IDBTransactionMode): Promise<IDBTransaction> {
  // The lock is held for as long as the tab is open.
  tabLock ??= locks
    ?.request(LOCK_PREFIX + THIS_TAB, () => new Promise(() => undefined))
    .catch(() => undefined);
  return transact(mode, { durability: 'strict' });
}

async function change(apply: (store: IDBObjectStore) => unknown): Promise<void> {
  const transaction = await begin('readwrite');
  await new Promise<void>((done, fail) => {
    transaction.oncomplete = () => done();
    transaction.onabort = () => fail(transaction.error ?? new Error('the transaction was aborted'));
    apply(transaction.objectStore(STORE));
    // The tab may be closing.
    transaction.commit();
  });
}
