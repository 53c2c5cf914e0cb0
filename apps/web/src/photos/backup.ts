/** Uploads those of the chosen photos that are not stored yet. */
import { checkStored } from '../api/photos';
import { toProblem } from '../api/problem';
import type { Piece } from '../api/schema';
import { childOf, HOME, isSame, type Place } from '../places/place';
import { isUnfinished, type UploadQueue } from '../upload/queue';
import { t } from '../words/words';
import { showBackup, type Backup } from './progress';

/** Photos are checked in groups of this many files or bytes, so that uploading starts early. */
const GROUP_COUNT_MAX = 100;
const GROUP_SIZE_MAX = 64e6;
const RETRY_PAUSE_MS = 3000;

interface Hashed {
  file: File;
  /** `null` if it is unreadable, which its upload then reports. */
  pieces: Piece[] | null;
}

/** Where the photos of the whole drive's timeline go. It is not translated, so that all devices agree. */
const BACKUP_FOLDER = 'Photos';

/** `top` is the folder whose timeline is open. Only for the whole drive do copies in other folders count. */
export async function backUp(files: readonly File[], top: Place, queue: UploadQueue) {
  const isWholeDrive = isSame(top, HOME);
  const names = isWholeDrive ? [BACKUP_FOLDER] : [];
  const control = new AbortController();
  const worker = new Worker(new URL('./cut.worker.ts', import.meta.url), { type: 'module' });
  const progress: Backup = { total: files.length, skipped: 0, queued: 0, stop: () => control.abort() };
  const pending = new Set(queue.uploads.filter(isUnfinished).map(({ file }) => file && identityOf(file)));
  const contents = new Set<string>();
  showBackup(progress);
  try {
    for (const group of groupsOf(files)) {
      const hashed: Hashed[] = [];
      for (const file of group.filter((each) => !pending.has(identityOf(each)))) {
        const pieces = await hash(worker, file);
        control.signal.throwIfAborted();
        const content = pieces?.map((piece) => piece.hash).join() ?? identityOf(file);
        if (!contents.has(content)) hashed.push({ file, pieces });
        contents.add(content);
      }
      const missing = await leaveOutStored(childOf(top, ...names), !isWholeDrive, hashed, control.signal);
      const picked = missing.map((file) => ({ names: [...names, file.name], file }));
      // Cameras reuse their names, so another photo may have this one's.
      if (picked.length > 0) queue.add(top, { files: picked, folders: [] }, 'keep-both');
      progress.queued += missing.length;
      progress.skipped += group.length - missing.length;
      showBackup(progress);
    }
  } catch (error) {
    if (!control.signal.aborted) progress.error = error;
  }
  worker.terminate();
  showBackup({ ...progress, stop: undefined });
}

function identityOf({ name, size, lastModified }: File): string {
  return JSON.stringify([name, size, lastModified]);
}

function* groupsOf(files: readonly File[]): Generator<File[]> {
  let [group, size] = [[] as File[], 0];
  for (const file of files) {
    group.push(file);
    size += file.size;
    if (group.length < GROUP_COUNT_MAX && size < GROUP_SIZE_MAX) continue;
    yield group;
    [group, size] = [[], 0];
  }
  if (group.length > 0) yield group;
}

function hash(worker: Worker, file: File): Promise<Piece[] | null> {
  return new Promise((done, fail) => {
    worker.onmessage = ({ data }: MessageEvent<Piece[] | null>) => done(data);
    worker.onerror = () => fail(new Error(t('The photos could not be checked. Reload the page.')));
    worker.postMessage(file);
  });
}

/** Waits for a lost connection to return. */
async function leaveOutStored(
  folder: Place,
  isOnlyHere: boolean,
  hashed: Hashed[],
  signal: AbortSignal,
): Promise<File[]> {
  const files = hashed.map(({ file, pieces }) => ({ name: file.name, pieces: pieces ?? [] }));
  for (;;) {
    try {
      const stored = await checkStored(
        { ns: folder.ns, path: folder.path, files, only_here: isOnlyHere },
        signal,
      );
      return hashed.filter(({ pieces }, index) => pieces === null || !stored[index]).map(({ file }) => file);
    } catch (error) {
      if (signal.aborted || !toProblem(error).isTransient) throw error;
      await new Promise((done) => setTimeout(done, RETRY_PAUSE_MS));
    }
  }
}
