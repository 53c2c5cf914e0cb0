/** Adds, updates and removes the items that are kept offline. One tab at a time changes the copies. */
import { offline, toProblem } from '../api/problem';
import type { Entry } from '../api/schema';
import { BASE } from '../places/base';
import { nameOf, type Place } from '../places/place';
import { Store } from '../state/store';
import { t } from '../words/words';
import { contentKey, indexKey, KEPT_CACHE, LIST_KEY, PARTS, readIndex, type KeptPlace } from './copy';
import { download, dropClosed, filesOf, locate } from './download';
import { changeItem, changeItems, keptItems, type KeptItem } from './items';
import { fetchHistory } from './requests';
import { rescue } from './rescue';

/** Service workers need HTTPS, and private windows may lack them. */
export const canKeep = 'serviceWorker' in navigator && 'caches' in window && 'locks' in navigator;

/** The item that is being downloaded, in bytes. */
export const progress = new Store<{ id: string; done: number; total: number } | undefined>(undefined);

const running = new Map<string, AbortController>();

/** Resolves to the items as they are after the first attempt. */
export async function keep(items: readonly KeptItem[]): Promise<KeptItem[]> {
  const isAdded = ({ id }: KeptItem) => items.some((item) => item.id === id);
  changeItems((old) => [...old.filter((item) => !isAdded(item)), ...items]);
  // Without this, the browser may delete the copies when the device runs short of space.
  navigator.storage.persist().catch(() => undefined);
  await update(items.map(({ id }) => id));
  return keptItems.get().filter(isAdded);
}

export async function stopKeeping(ids: readonly string[]) {
  changeItems((items) => items.filter(({ id }) => !ids.includes(id)));
  for (const id of ids) running.get(id)?.abort();
  await exclusively(sweep);
}

/** Deletes all copies, unless a restored server may need them. The items stay, and are downloaded again. */
export async function dropCopies() {
  if (!canKeep) return;
  const histories = keptItems.get().flatMap(({ copy }) => copy?.history ?? []);
  const now = histories.length > 0 && (await fetchHistory(new AbortController().signal));
  if (histories.some((history) => history !== now)) return;
  for (const control of running.values()) control.abort();
  await navigator.locks.request(KEPT_CACHE, async () => {
    await caches.delete(KEPT_CACHE);
    changeItems((items) => items.map((item) => ({ ...item, copy: undefined })));
  });
}

/** Without `mayDownload`, it only deletes what the server now refuses. */
export function update(ids: readonly string[], mayDownload = true): Promise<void> {
  return exclusively(async (cache) => {
    let isSettled = true;
    for (const id of ids) {
      const item = keptItems.get().find((each) => each.id === id);
      if (item && !(await updateItem(cache, item, mayDownload))) isSettled = false;
    }
    // The files of an update that broke off stay, so that the next attempt continues it.
    if (isSettled) await sweep(cache);
  });
}

async function exclusively(work: (cache: Cache) => Promise<void>): Promise<void> {
  await navigator.locks.request(KEPT_CACHE, async () => work(await caches.open(KEPT_CACHE)));
}

/** Returns false if it failed. */
async function updateItem(cache: Cache, item: KeptItem, mayDownload: boolean): Promise<boolean> {
  const [{ id }, control] = [item, new AbortController()];
  const onProgress = (done: number, total: number) => progress.set({ id, done, total });
  running.set(id, control);
  try {
    const history = await fetchHistory(control.signal);
    if (!mayDownload && item.copy?.history !== history) return true;
    if (item.copy && item.copy.history !== history) await rescue(cache, item, control.signal);
    const found = await locate(item, control.signal);
    if (found === undefined) {
      await cache.delete(indexKey(id));
      changeItem(id, { copy: undefined, problem: t('It was deleted, or is no longer shared with you.') });
      return true;
    }
    const [place, details] = found;
    if (!mayDownload) {
      await dropClosed(cache, id, place, control.signal);
      return true;
    }
    const checked = Date.now();
    await storeViewers(control.signal);
    const files = filesOf(await download(id, place, details, { cache, signal: control.signal, onProgress }));
    const copy = {
      size: files.reduce((sum, [, { size }]) => sum + size, 0),
      fileCount: files.length,
      checked,
      history,
    };
    changeItem(id, { place, name: nameOf(place) || item.name, kind: details.kind, copy, problem: undefined });
    await writeList(cache);
    return true;
  } catch (error) {
    if (!control.signal.aborted) changeItem(id, { problem: explain(error) });
    return false;
  } finally {
    running.delete(id);
    progress.set(undefined);
  }
}

function explain(error: unknown): string {
  if (error instanceof DOMException && error.name === 'QuotaExceededError')
    return t('The browser has no space left. Free some space on this device.');
  // This is how a request ends that hangs, or breaks off while it is being stored.
  const isBroken =
    error instanceof TypeError ||
    (error instanceof DOMException && ['NetworkError', 'TimeoutError'].includes(error.name));
  return (isBroken ? offline() : toProblem(error)).message;
}

/** Has the service worker cache the parts of the app that load on first use, since a copy is useless without them. */
async function storeViewers(signal: AbortSignal) {
  const names = (await (await fetch(`${BASE}/assets.txt`, { signal })).text())
    .split('\n')
    .filter((name) => name.startsWith('assets/'));
  const cache = await caches.open('page');
  const stored = new Set((await cache.keys()).map(({ url }) => new URL(url).pathname));
  await cache.addAll(names.map((name) => `${BASE}/${name}`).filter((path) => !stored.has(path)));
}

function writeList(cache: Cache): Promise<void> {
  const listed = ({ id, place }: { id: string; place: Place }): KeptPlace => ({
    key: indexKey(id),
    ns: place.ns,
    path: place.path,
  });
  return cache.put(LIST_KEY, Response.json(keptItems.get().map(listed)));
}

/** Deletes what no item needs. */
async function sweep(cache: Cache) {
  const needed = new Set([LIST_KEY]);
  for (const { id, copy } of keptItems.get()) {
    const index = await readIndex<Entry>(cache, indexKey(id));
    if (index === undefined && copy) changeItem(id, { copy: undefined });
    needed.add(indexKey(id));
    for (const [, entry] of index ? filesOf(index) : [])
      for (const part of [...Object.values(PARTS), 'conversion' as const])
        needed.add(contentKey(entry, part));
  }
  await writeList(cache);
  for (const request of await cache.keys()) {
    const key = new URL(request.url).pathname;
    // The pieces of a conversion lie below its key.
    if (!needed.has(key) && !needed.has(key.slice(0, key.lastIndexOf('/')))) await cache.delete(request);
  }
}
