import type { ProblemDocument } from '../api/problem';
import { uploadInBackground } from '../state/offline';
import type { Upload } from './queue';
import { change, list, lockOf, type Key } from './store';

/** The persisted state of an upload. */
export type SavedUpload = Pick<
  Upload,
  'batch' | 'folder' | 'names' | 'isFolder' | 'size' | 'modified' | 'copy' | 'begun'
> &
  Partial<Pick<Upload, 'from' | 'into' | 'answer' | 'existing' | 'file' | 'sent'>> & {
    /** Why it waits for the user. */
    refusal?: ProblemDocument & { text?: string };
  };

/**
 * Browsers copy the files that they store, so both single and total sizes are capped. Larger files are saved
 * by name only.
 */
const FILE_SIZE_MAX = 64e6;
const TOTAL_SIZE_MAX = 1e9;
/** Matches the server's expiry of partial uploads. */
const TIME_MAX = 7 * 24 * 60 * 60 * 1000;
/** Uploads that finish sooner are not worth persisting. */
const SAVE_DELAY = 1500;

/** The pages whose uploads are in this tab's queue. */
const heldPages = new Set<string>();

/**
 * Persists uploads in the browser, so that they resume when the page reopens. Without storage, uploads still
 * work but end with the page.
 *
 * Each page holds a lock while it is open. A page that acquires another's lock takes over its uploads.
 */
export class UploadStore {
  readonly #owner: string;
  readonly #page = `${Date.now()}-${Math.random()}`;
  readonly #known = new Map<Upload, { key: Key; snapshot: string; hasFile: boolean }>();
  #isReady = false;
  #isSaving = false;
  #isSaved = true;
  #freeBytes = TOTAL_SIZE_MAX;

  /** `owner` is the only user who can see these uploads. */
  constructor(owner: string) {
    this.#owner = owner;
  }

  /** Takes over the uploads of closed pages. Web Locks need localhost or HTTPS. */
  async start(resume: (saved: SavedUpload[]) => Promise<readonly Upload[]>) {
    if (!('locks' in navigator) || !('indexedDB' in window)) return;
    await acquireLock(this.#page);
    const all = (await list('facts')).map(([key]) => key);
    const old = all.filter(([, page]) => Date.now() - parseInt(page) > TIME_MAX);
    await change(({ facts, files }) => old.forEach((key) => [facts.delete(key), files.delete(key)]));
    const pages = new Set(all.filter(([owner]) => owner === this.#owner).map(([, page]) => page));
    for (const page of pages) {
      acquireLock(page)
        .then(() => this.#takeOver(page, resume))
        .catch(() => undefined);
    }
    this.#isReady = true;
  }

  async #takeOver(page: string, resume: (saved: SavedUpload[]) => Promise<readonly Upload[]>) {
    const files = new Map(
      (await list<File>('files', [this.#owner, page])).map(([[, , id], file]) => [id, file]),
    );
    const facts = await list<SavedUpload>('facts', [this.#owner, page]);
    const saved = facts.map(([[, , id], fact]) => {
      const file = files.get(id);
      return file === undefined ? fact : { ...fact, file };
    });
    const uploads = await resume(saved);
    facts.forEach(([key], index) => {
      const upload = uploads[index];
      if (upload) this.#known.set(upload, { key, snapshot: '', hasFile: files.has(key[2]) });
    });
  }

  /** Whether the upload would resume by itself after a reload. */
  has(upload: Upload): boolean {
    return upload.isFolder || (this.#known.get(upload)?.hasFile ?? false);
  }

  /** Schedules a debounced save. */
  async saveSoon(uploads: () => readonly Upload[]) {
    this.#isSaved = false;
    if (this.#isSaving) return;
    this.#isSaving = true;
    while (!this.#isSaved) {
      await new Promise((done) => setTimeout(done, SAVE_DELAY));
      this.#isSaved = true;
      // If storage is full, uploads end with the page.
      if (this.#isReady) await this.#save(uploads()).catch(() => undefined);
    }
    this.#isSaving = false;
  }

  /** Saves changed, unfinished uploads and deletes finished ones. */
  async #save(uploads: readonly Upload[]) {
    const open = new Set(uploads.filter(isOpen));
    const finished = [...this.#known].filter(([upload]) => !open.has(upload));
    const added: Upload[] = [];
    await change(({ facts, files }) => {
      for (const [upload, { key, hasFile }] of finished) {
        facts.delete(key);
        files.delete(key);
        if (hasFile) this.#freeBytes += upload.size;
        this.#known.delete(upload);
      }
      for (const upload of open) {
        const saved = factsOf(upload);
        const snapshot = JSON.stringify(saved);
        const known = this.#known.get(upload);
        if (known?.snapshot === snapshot) continue;
        const key: Key = known?.key ?? [this.#owner, this.#page, upload.id];
        facts.put(saved, key);
        this.#known.set(upload, { key, snapshot, hasFile: known?.hasFile ?? false });
        if (known === undefined) added.push(upload);
      }
    });
    await this.#saveFiles(added);
  }

  async #saveFiles(uploads: readonly Upload[]) {
    const saved = uploads.filter(({ file, size }) => {
      const fits = file !== undefined && size <= Math.min(FILE_SIZE_MAX, this.#freeBytes);
      if (fits) this.#freeBytes -= size;
      return fits;
    });
    if (saved.length === 0) return;
    const known = saved.flatMap((upload) => this.#known.get(upload) ?? []);
    await change(({ files }) => known.forEach(({ key }, index) => files.put(saved[index]?.file, key)));
    for (const each of known) each.hasFile = true;
    // A page that is closed outright has no time to ask.
    await uploadInBackground();
  }

  /** Deletes all of this owner's uploads. */
  async forget() {
    this.#isReady = false;
    await forgetUploads(this.#owner);
  }
}

function factsOf(upload: Upload): SavedUpload {
  const { batch, folder, from, into, names, isFolder, size, modified, copy, begun, answer, existing } =
    upload;
  const facts = { batch, folder, from, into, names, isFolder, size, modified, copy, begun, answer, existing };
  if (upload.problem === undefined) return facts;
  const { code, status, detail, message: text, isAccessEnded } = upload.problem;
  return { ...facts, refusal: { title: '', code, status, detail, text, is_access_ended: isAccessEnded } };
}

/** Whether an upload may still reach the server. */
export function isOpen({ state }: Upload): boolean {
  return !['done', 'skipped', 'cancelled'].includes(state);
}

/** The names of the saved uploads that are not in this tab's queue. */
export async function uploadsElsewhere(owner: string): Promise<string[]> {
  const saved = await list<SavedUpload>('facts', [owner]);
  return saved.flatMap(([[, page], { names }]) => (heldPages.has(page) ? [] : names.slice(-1)));
}

export async function ownersOfUploads(): Promise<string[]> {
  return (await list('facts')).map(([[owner]]) => owner);
}

export async function forgetUploads(owner: string) {
  const all = IDBKeyRange.bound([owner], [owner, []]);
  await change(({ facts, files }) => [facts.delete(all), files.delete(all)]);
}

/** Acquires a page's lock once it is free, and holds it. */
function acquireLock(page: string): Promise<void> {
  return new Promise((held) => {
    void navigator.locks.request(lockOf(page), () => {
      heldPages.add(page);
      held();
      return new Promise(() => undefined);
    });
  });
}
