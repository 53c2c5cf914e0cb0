import { toProblem, type Problem } from '../api/problem';
import { childOf, type Place } from '../places/place';
import type { SavedUpload } from './saved';
import type { Picked } from './pick';
import { copyName } from './names';

/** `missing`: the page was closed, and the file has to be chosen again. */
export type UploadState =
  'waiting' | 'sending' | 'asking' | 'missing' | 'done' | 'failed' | 'skipped' | 'cancelled';

/** How to resolve a name conflict: add a new version, use another name, or skip the file. */
export type ConflictResolution = 'replace' | 'keep-both' | 'skip';

/** Files dropped together. One conflict choice can apply to all. */
interface Batch {
  answer?: ConflictResolution;
}

/** Server-side state from an earlier attempt. */
export interface UploadAttempt {
  /** Some data was sent, so an existing file of this name may be this upload. */
  isSent?: boolean;
  /** The most bytes to send in one request, after a larger one broke off. */
  sizeMax?: number;
  /** The resumable upload's URL. */
  address?: string;
}

export interface Upload {
  readonly id: number;
  readonly batch: Batch;
  /** The folder that it was dropped on. */
  readonly folder: Place;
  /** The path from that folder to the file. */
  readonly names: readonly string[];
  /** Whether this is an empty folder rather than a file. */
  readonly isFolder: boolean;
  /** Undefined for a folder, and while the state is `missing`. */
  file?: File;
  readonly size: number;
  readonly modified: number;
  state: UploadState;
  /** Bytes sent. */
  sent: number;
  problem?: Problem;
  answer?: ConflictResolution;
  /** The copy number for "keep both", starting at 2. */
  copy: number;
  tries: number;
  begun: UploadAttempt;
}

/** A file being uploaded. */
export interface Sending {
  file: File;
  to: Place;
  /** Must not overwrite an existing file. */
  isNew: boolean;
  /** Replaces only this version. */
  etag?: string;
  begun: UploadAttempt;
}

/** The queue's dependencies. */
export interface QueueDeps {
  /** Uploads files and returns each one's error, if any. Throws if all fail for one reason. */
  send(
    files: readonly Sending[],
    onSent: (bytes: number) => void,
    signal: AbortSignal,
  ): Promise<(Problem | undefined)[]>;
  /** Discards a partial upload on the server. */
  discardUpload(address: string): void;
  /** Creates folders with their parents and returns each one's error, if any. */
  createFolders(folder: Place, paths: string[][]): Promise<(Problem | undefined)[]>;
  pause(time: number): Promise<void>;
  /** Called when the visible state changes. */
  changed(): void;
  /** Called when a folder has new content. */
  stored(): void;
}

/** Browsers open six connections per server, so leave one for the page. */
const CONCURRENCY_MAX = 5;
/** Files up to this size are batched, since request overhead dominates. */
const SMALL_SIZE_MAX = 256 * 1024;
/** Batch limits in files and bytes, so that little is resent after a dropped connection. */
const BATCH_COUNT_MAX = 100;
const BATCH_SIZE_MAX = 4 * 1024 * 1024;
const TRIES_MAX = 5;
const COPIES_MAX = 100;

/** Files that are sent with one request. */
interface Group {
  uploads: readonly Upload[];
  control: AbortController;
}

/**
 * Uploads several files at a time. A failed upload does not block the others, and stays listed until it is
 * cleared.
 */
export class UploadQueue {
  uploads: readonly Upload[] = [];

  readonly #deps: QueueDeps;
  readonly #sending = new Set<Group>();
  #waiting: Upload[] = [];
  #count = 0;
  #isPaused = false;

  constructor(deps: QueueDeps) {
    this.#deps = deps;
  }

  get isBusy(): boolean {
    return this.uploads.some(isUnfinished);
  }

  /** Whether the queue is paused. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Pauses or resumes. Large uploads continue where they stopped; small ones restart. */
  setPaused(isPaused: boolean) {
    this.#isPaused = isPaused;
    if (isPaused) this.#sending.forEach((group) => this.#stop(group));
    this.#pump();
  }

  /** Without `answer`, the user is asked about each name that is taken. */
  add(folder: Place, { files, folders }: Picked, answer?: ConflictResolution) {
    const found = this.#find(folder, files);
    const common = { batch: { answer }, folder, copy: 2 };
    const added = [
      ...folders.map((names) => ({ ...common, names, isFolder: true, size: 0, modified: 0, begun: {} })),
      ...files
        .filter(({ file }) => !found.has(file))
        .map(({ names, file }) => {
          const { size, lastModified: modified } = file;
          return { ...common, names, isFolder: false, file, size, modified, begun: {} };
        }),
    ].map((what) => this.#create(what));
    // Drop earlier uploads that succeeded.
    const isShown = ({ state }: Upload) => state === 'failed' || state === 'missing';
    this.uploads = [...(this.isBusy ? this.uploads : this.uploads.filter(isShown)), ...added];
    this.#deps.changed();
    this.#prepare([...found.values(), ...added]);
  }

  /** Resumes uploads left by a closed page. */
  restore(saved: readonly SavedUpload[]): readonly Upload[] {
    const batches = new Map<ConflictResolution | undefined, Batch>();
    const restored = saved.map((each) => {
      const batch = batches.get(each.batch.answer) ?? each.batch;
      batches.set(batch.answer, batch);
      return this.#create({ ...each, batch });
    });
    this.uploads = [...this.uploads, ...restored];
    this.#deps.changed();
    this.#prepare(restored);
    return restored;
  }

  #create(what: SavedUpload): Upload {
    const isMissing = what.file === undefined && !what.isFolder;
    const state = !isMissing ? 'waiting' : what.sent === what.size ? 'done' : 'missing';
    return { sent: 0, ...what, id: ++this.#count, state, tries: 0 };
  }

  /** Matches newly picked files to uploads whose file was missing. */
  #find(folder: Place, files: Picked['files']): Map<File, Upload> {
    const found = new Map<File, Upload>();
    const missing = this.uploads.filter(({ state }) => state === 'missing');
    if (missing.length === 0) return found;
    const keyOf = ({ link, ns, path }: Place) => JSON.stringify([link, ns, path]);
    const chosen = new Map(files.map(({ names, file }) => [keyOf(childOf(folder, ...names)), file]));
    for (const upload of missing) {
      const file = chosen.get(keyOf(childOf(upload.folder, ...upload.names)));
      if (file === undefined) continue;
      if (file.size === upload.size && file.lastModified === upload.modified) {
        found.set(file, Object.assign(upload, { file, state: 'waiting' }));
      } else {
        // The file has changed, so start over.
        this.cancel([upload]);
      }
    }
    return found;
  }

  /** Resolves a name conflict for one upload or its whole batch. */
  answer(target: Upload, answer: ConflictResolution, isForAll: boolean) {
    if (isForAll) target.batch.answer = answer;
    const isAffected = (upload: Upload) => upload === target || (isForAll && upload.batch === target.batch);
    for (const upload of this.uploads) {
      if (upload.state === 'asking' && isAffected(upload)) this.#applyResolution(upload, answer);
    }
    this.#pump();
  }

  cancel(uploads: readonly Upload[]) {
    const targets = new Set(uploads.filter((upload) => isUnfinished(upload) || upload.state === 'missing'));
    for (const upload of targets) {
      upload.state = 'cancelled';
      if (upload.begun.address !== undefined) this.#deps.discardUpload(upload.begun.address);
    }
    // Other files in the same request are sent again.
    for (const group of this.#sending) {
      if (group.uploads.some((upload) => targets.has(upload))) this.#stop(group);
    }
    this.#pump();
  }

  cancelAll() {
    this.cancel(this.uploads);
  }

  /** Retries failed uploads. */
  retry() {
    const failed = this.uploads.filter(({ state }) => state === 'failed');
    for (const upload of failed)
      Object.assign(upload, { state: 'waiting', sent: 0, tries: 0, problem: undefined });
    this.#deps.changed();
    this.#prepare(failed);
  }

  /** Removes all uploads that will not continue by themselves. */
  clear() {
    this.cancel(this.uploads.filter(({ state }) => state === 'missing'));
    this.uploads = this.uploads.filter(isUnfinished);
    this.#deps.changed();
  }

  #prepare(uploads: readonly Upload[]) {
    const folders = new Map(uploads.map(({ folder }) => [JSON.stringify(folder), folder]));
    for (const [key, folder] of folders) {
      void this.#prepareIn(
        folder,
        uploads.filter((upload) => JSON.stringify(upload.folder) === key),
      );
    }
  }

  /** Creates the folders first, so that files can be uploaded in any order. */
  async #prepareIn(folder: Place, all: readonly Upload[]) {
    const uploads = all.filter(({ state }) => state === 'waiting');
    const paths = leafFolders(uploads.map(folderNames));
    const refused = await this.#createFolders(folder, paths);
    const ready: Upload[] = [];
    for (const upload of uploads.filter(({ state }) => state === 'waiting')) {
      const names = folderNames(upload);
      const problem = refused.get(names.join('/'));
      if (problem !== undefined) Object.assign(upload, { state: 'failed', problem });
      else if (upload.isFolder) upload.state = 'done';
      else ready.push(upload);
    }
    // Small files first, so that they batch together and most files finish early.
    this.#waiting = [
      ...this.#waiting,
      ...ready.filter(isSmall),
      ...ready.filter((upload) => !isSmall(upload)),
    ];
    if (paths.length > 0) this.#deps.stored();
    this.#pump();
  }

  /** Returns the folders that failed, with their errors. */
  async #createFolders(folder: Place, paths: string[][]): Promise<Map<string, Problem>> {
    const refused = new Map<string, Problem>();
    if (paths.length === 0) return refused;
    const problems = await this.#deps.createFolders(folder, paths).catch((error: unknown) => {
      return paths.map(() => toProblem(error));
    });
    problems.forEach((problem, index) => {
      if (problem !== undefined) refused.set(paths[index]?.join('/') ?? '', problem);
    });
    return refused;
  }

  #pump() {
    while (!this.#isPaused && this.#sending.size < CONCURRENCY_MAX) {
      const uploads = this.#next();
      if (uploads.length === 0) break;
      void this.#send({ uploads, control: new AbortController() });
    }
    this.#deps.changed();
  }

  /** Takes the next upload, batched with the following ones if they are small. */
  #next(): Upload[] {
    const uploads: Upload[] = [];
    let [taken, size] = [0, 0];
    for (const upload of this.#waiting) {
      if (upload.state === 'waiting') {
        size += upload.size;
        const [first] = uploads;
        const isFull = uploads.length === BATCH_COUNT_MAX || size > BATCH_SIZE_MAX;
        if (first !== undefined && (isFull || !canShareBatch(first, upload))) break;
        uploads.push(upload);
      }
      taken += 1;
    }
    this.#waiting.splice(0, taken);
    return uploads;
  }

  async #send(group: Group) {
    const { uploads, control } = group;
    this.#sending.add(group);
    for (const upload of uploads) upload.state = 'sending';
    const onSent = (bytes: number) => {
      if (!this.#sending.has(group)) return;
      let rest = bytes;
      for (const upload of uploads) {
        upload.sent = Math.min(rest, upload.size);
        rest -= upload.sent;
      }
      this.#deps.changed();
    };
    const problems = await this.#deps
      .send(uploads.flatMap(sendingOf), onSent, control.signal)
      .catch((error: unknown) => uploads.map(() => toProblem(error)));
    // It may have been stopped meanwhile.
    if (this.#sending.delete(group)) this.#settle(uploads, problems);
    this.#pump();
  }

  /** Aborts a request in flight. */
  #stop(group: Group) {
    this.#sending.delete(group);
    group.control.abort();
    const stopped = group.uploads.filter(({ state }) => state === 'sending');
    for (const upload of stopped) upload.state = 'waiting';
    this.#waiting = [...stopped, ...this.#waiting];
  }

  #settle(uploads: readonly Upload[], problems: readonly (Problem | undefined)[]) {
    const later: Upload[] = [];
    let pause = 0;
    uploads.forEach((upload, index) => {
      const problem = problems[index];
      if (problem === undefined) {
        Object.assign(upload, { state: 'done', sent: upload.size });
      } else if (problem.isTransient && (upload.tries < TRIES_MAX || problem.code === 'offline')) {
        // Retry automatically after a lost connection.
        Object.assign(upload, { state: 'waiting', sent: 0 });
        later.push(upload);
        pause = Math.max(pause, problem.retryAfter ?? 500 * 2 ** Math.min(upload.tries++, TRIES_MAX));
      } else {
        this.#handleFailure(upload, problem);
      }
    });
    if (later.length > 0) void this.#tryLater(later, pause);
    if (uploads.some(({ state }) => state === 'done')) this.#deps.stored();
  }

  #handleFailure(upload: Upload, problem: Problem) {
    upload.sent = 0;
    const answer = upload.answer ?? upload.batch.answer;
    if (problem.code !== 'exists' || upload.answer === 'replace' || upload.copy >= COPIES_MAX) {
      Object.assign(upload, { state: 'failed', problem });
    } else if (answer === undefined) {
      upload.state = 'asking';
    } else {
      this.#applyResolution(upload, answer);
    }
  }

  async #tryLater(uploads: readonly Upload[], time: number) {
    await this.#deps.pause(time);
    this.#waiting = [...uploads, ...this.#waiting];
    this.#pump();
  }

  #applyResolution(upload: Upload, answer: ConflictResolution) {
    if (upload.answer === 'keep-both') upload.copy += 1;
    upload.answer = answer;
    upload.begun = {};
    upload.state = answer === 'skip' ? 'skipped' : 'waiting';
    if (answer !== 'skip') this.#waiting.unshift(upload);
  }
}

/** Whether the upload is unfinished. */
export function isUnfinished({ state }: Upload): boolean {
  return state === 'waiting' || state === 'sending' || state === 'asking';
}

function isSmall({ size }: Upload): boolean {
  return size <= SMALL_SIZE_MAX;
}

/** Whether both are small and go to the same namespace. */
function canShareBatch(one: Upload, other: Upload): boolean {
  const isSameTree = one.folder.ns === other.folder.ns && one.folder.link === other.folder.link;
  return isSmall(one) && isSmall(other) && isSameTree;
}

function sendingOf(upload: Upload): Sending[] {
  const { file, answer, begun } = upload;
  return file === undefined ? [] : [{ file, to: placeOf(upload), isNew: answer !== 'replace', begun }];
}

/** A file's destination, with a numbered name for "keep both". */
export function placeOf({ folder, names, answer, copy }: Upload): Place {
  const name = names.at(-1) ?? '';
  return childOf(folder, ...names.slice(0, -1), answer === 'keep-both' ? copyName(name, copy) : name);
}

function folderNames({ names, isFolder }: Upload): readonly string[] {
  return isFolder ? names : names.slice(0, -1);
}

/** The leaf folders. Creating them creates all the others. */
function leafFolders(paths: readonly (readonly string[])[]): string[][] {
  const all = new Set<string>();
  const inner = new Set<string>();
  for (const path of paths) {
    all.add(path.join('/'));
    for (let length = 0; length < path.length; length++) inner.add(path.slice(0, length).join('/'));
  }
  return [...all].filter((path) => path !== '' && !inner.has(path)).map((path) => path.split('/'));
}
