/** Brings the copy of one kept item up to date. */
import { contentAddress, isFolder } from '../api/files';
import { placeOf } from '../api/items';
import type { Details, Entry } from '../api/schema';
import { needsConversion, needsRendering, previewAddress, thumbnailAddress } from '../api/thumbnails';
import { childOf, type Place } from '../places/place';
import { TaskLimiter } from '../state/limiter';
import { formatSize } from '../text/text';
import { counted, t } from '../words/words';
import { contentKey, conversionKey, indexKey, readIndex, type KeptIndex, type Part } from './copy';
import type { KeptItem } from './items';
import { fetchContent, fetchPage, findEntry, findItem, ignoreMissing } from './requests';
import { isVideo, storeConversion } from './videos';

/** An item's index is read whole for each request that it answers. */
const FILE_COUNT_MAX = 20_000;

export type Index = KeptIndex<Entry>;

interface Job {
  cache: Cache;
  signal: AbortSignal;
  onProgress: (done: number, total: number) => void;
}

/** Where the item is now; `undefined` if it is deleted or no longer shared. */
export async function locate(
  { id, place }: KeptItem,
  signal: AbortSignal,
): Promise<[Place, Details] | undefined> {
  const there = await findEntry(place, signal);
  if (there?.id === id) return [place, there];
  const item = await findItem(id, signal);
  const moved = item && (await findEntry(placeOf(item), signal));
  // Some programs save by replacing the file.
  return moved ? [placeOf(item), moved] : there && [place, there];
}

/** Stores what has changed, and then the new index. Until then, the old copy stays usable. */
export async function download(id: string, place: Place, details: Details, job: Job): Promise<Index> {
  const old = await readIndex<Entry>(job.cache, indexKey(id));
  if (old?.hasConversions && (await isCurrent(old, place, details, job.signal))) return old;
  if ((details.files ?? 0) > FILE_COUNT_MAX)
    throw new Error(
      t('A folder that is kept offline can have {files}. Choose its subfolders instead.', {
        files: counted(FILE_COUNT_MAX, 'file'),
      }),
    );
  const { role, ...entry } = details;
  const index: Index = {
    ns: place.ns,
    path: place.path,
    entry,
    role,
    hasConversions: true,
    folders: {},
    positions: [],
  };
  if (isFolder(entry)) await list(index, place, true, job.signal);
  await storeContents(index, job);
  await job.cache.put(indexKey(id), Response.json(index));
  return index;
}

/** Takes the shared subfolders out of a copy that are no longer open to the user. */
export async function dropClosed(cache: Cache, id: string, place: Place, signal: AbortSignal) {
  const index = await readIndex<Entry>(cache, indexKey(id));
  if (index === undefined) return;
  for (const { path } of index.positions) {
    const now = { ...place, path: place.path + path.slice(index.path.length) };
    if (await fetchPage(now, { limit: 1 }, signal).catch(ignoreMissing)) continue;
    const open = Object.entries(index.folders).filter(([other]) => !`${other}/`.startsWith(`${path}/`));
    index.folders = Object.fromEntries(open);
    // The next update must list it again, even if its journal has not moved.
    index.positions = index.positions.map((each) => ({ ...each, seq: -1 }));
    await cache.put(indexKey(id), Response.json(index));
  }
}

async function isCurrent(
  old: Index,
  { ns, path }: Place,
  details: Details,
  signal: AbortSignal,
): Promise<boolean> {
  if (
    old.ns !== ns ||
    old.path !== path ||
    old.entry.id !== details.id ||
    old.entry.version !== details.version
  )
    return false;
  for (const position of old.positions) {
    const now = await fetchPage({ ns, path: position.path }, { limit: 1 }, signal).catch(ignoreMissing);
    if (now?.seq !== position.seq) return false;
  }
  return true;
}

async function list(index: Index, folder: Place, hasOwnJournal: boolean, signal: AbortSignal) {
  const entries: Entry[] = [];
  for (let after: string | null | undefined; after !== null;) {
    const page = await fetchPage(folder, { limit: 1000, after }, signal);
    if (after === undefined && hasOwnJournal) index.positions.push({ path: folder.path, seq: page.seq });
    entries.push(...page.entries);
    after = page.next;
  }
  index.folders[folder.path] = entries;
  // A subfolder may be closed to this user.
  for (const { name, shared } of entries.filter(isFolder))
    await list(index, childOf(folder, name), shared, signal).catch(ignoreMissing);
}

export function filesOf({ ns, path, entry, folders }: Index): [Place, Entry][] {
  if (!isFolder(entry)) return [[{ ns, path }, entry]];
  return Object.entries(folders).flatMap(([path, entries]) =>
    entries
      .filter(({ kind }) => kind === 'file')
      .map((file): [Place, Entry] => [childOf({ ns, path }, file.name), file]),
  );
}

async function storeContents(index: Index, { cache, signal, onProgress }: Job) {
  const stored = new Set((await cache.keys()).map(({ url }) => new URL(url).pathname));
  const byKey = new Map(filesOf(index).map((file) => [contentKey(file[1], 'file'), file]));
  const lacks = (entry: Entry, part: Part) => !stored.has(contentKey(entry, part));
  const isUnchecked = (entry: Entry) => isVideo(entry) && !stored.has(conversionKey(entry, 'checked'));
  const missing = [...byKey.values()].filter(
    (file) => isUnchecked(file[1]) || partsOf(...file).some(([part]) => lacks(file[1], part)),
  );
  const sizeToFetch = (entry: Entry) => (lacks(entry, 'file') ? entry.size : 0);
  const total = missing.reduce((sum, [, entry]) => sum + sizeToFetch(entry), 0);
  const { quota = Infinity, usage = 0 } = await navigator.storage.estimate();
  if (total > quota - usage)
    throw new Error(
      t('This needs {size}, but the browser has only {free} left. Free some space on this device.', {
        size: formatSize(total),
        free: formatSize(Math.max(0, quota - usage)),
      }),
    );

  const failed = new AbortController();
  const either = AbortSignal.any([signal, failed.signal]);
  const limiter = new TaskLimiter(3);
  let done = 0;
  const store = async ([place, entry]: [Place, Entry]) => {
    for (const [part, address] of partsOf(place, entry).filter(([part]) => lacks(entry, part))) {
      const fetching = fetchContent(address, either);
      // The server cannot render or convert every file.
      const response = await (part === 'file' ? fetching : fetching.catch(ignoreMissing));
      if (response) await cache.put(contentKey(entry, part), response);
    }
    if (isUnchecked(entry)) await storeConversion(cache, stored, place, entry, either);
    if (total > 0) onProgress((done += sizeToFetch(entry)), total);
  };
  if (total > 0) onProgress(0, total);
  await Promise.all(missing.map((file) => limiter.take(() => store(file), either))).finally(() =>
    failed.abort(),
  );
}

/** All that the viewer asks for when it shows a file, with the addresses. */
function partsOf(place: Place, entry: Entry): [Part, string][] {
  const file: [Part, string] = ['file', contentAddress(place, false, entry.version)];
  if (needsRendering(entry)) return [['rendering', thumbnailAddress(place, entry, 2048)], file];
  return needsConversion(entry) ? [['preview', previewAddress(place, entry)], file] : [file];
}
