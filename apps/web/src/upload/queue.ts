import { Problem, toProblem } from '../api/problem';
import type { FolderAnchor } from '../api/schema';
import { childOf, type Place } from '../places/place';
import { t } from '../words/words';
import type { SavedUpload } from './saved';
import type { Picked } from './pick';
import { targetOf } from './target';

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
  /** The folder that it was dropped on, by the path that it had then. */
  readonly folder: Place;
  /** That folder itself, if the page knew it. */
  from?: FolderAnchor;
  /** The folder that holds the file. Nothing is sent without it. */
  into?: FolderAnchor;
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
  /** The ETag of the file that has its name, which is all that "replace" may replace. */
  existing?: string;
  /** That file has changed since the user chose to replace it. */
  hasChanged?: boolean;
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
  /** Creates folders with their parents and returns each one's anchor or error. */
  prepareFolders(top: Place, paths: string[][]): Promise<(FolderAnchor | Problem)[]>;
  /** Returns a new anchor for the folder with this id. */
  findAgain(id: string): Promise<FolderAnchor>;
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
 *
 * It may send long after the user has looked, so a file goes to the folder that they saw, wherever that is now, and
 * replaces only what they were asked about. What the server has refused waits for them, also after a reload.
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
    if (isPaused) this.uploads.forEach(forgetReplaceAll);
    this.#pump();
  }

  /** Without `answer`, the user is asked about each name that is taken. `from` is the folder as they see it. */
  add(folder: Place, { files, folders }: Picked, answer?: ConflictResolution, from = anchorOfTop(folder)) {
    const found = this.#find(folder, from, files);
    const common = { batch: { answer }, folder, from, copy: 2 };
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
    this.#prepare(added);
    void this.#resume([...found.values()]);
  }

  /** Resumes uploads left by a closed page. */
  restore(saved: readonly SavedUpload[]): readonly Upload[] {
    const batches = new Map<ConflictResolution | undefined, Batch>();
    const restored = saved.map(({ refusal, ...each }) => {
      // "Replace all" was said of the files as they were then.
      const answer = each.batch.answer === 'replace' ? undefined : each.batch.answer;
      const batch = batches.get(answer) ?? { answer };
      batches.set(answer, batch);
      const upload = this.#create({ ...each, batch });
      if (upload.state === 'done') return upload;
      if (refusal) upload.problem = new Problem(refusal, refusal.text);
      // All that is known of its folder is a path, which may lead to another by now.
      if (upload.into === undefined) {
        upload.problem ??= unsent();
        this.#forgetAttempt(upload);
      }
      if (upload.problem && upload.state === 'waiting') upload.state = 'failed';
      return upload;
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
  #find(folder: Place, from: FolderAnchor | undefined, files: Picked['files']): Map<File, Upload> {
    const found = new Map<File, Upload>();
    const missing = this.uploads.filter(({ state }) => state === 'missing');
    if (missing.length === 0) return found;
    const keyOf = ({ link, ns, path }: Place) => JSON.stringify([link, ns, path]);
    const chosen = new Map(files.map(({ names, file }) => [keyOf(childOf(folder, ...names)), file]));
    for (const upload of missing) {
      const file = chosen.get(keyOf(childOf(upload.folder, ...upload.names)));
      if (file === undefined) continue;
      const isElsewhere =
        upload.folder.path === folder.path && from?.id && upload.from?.id && from.id !== upload.from.id;
      if (isElsewhere) continue;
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
    void this.#resume(this.uploads.filter(({ state }) => state === 'failed'));
  }

  /** Only the user's word lets an upload go on under a new access, or follow its folder to another owner. */
  async #resume(uploads: readonly Upload[]) {
    const lost = uploads.filter(({ problem }) => problem?.isAccessEnded || problem?.code === 'not_found');
    for (const upload of uploads) {
      Object.assign(upload, { state: 'waiting', sent: 0, tries: 0, problem: undefined });
      forgetReplaceAll(upload);
    }
    this.#deps.changed();
    const found = new Map<string, FolderAnchor | undefined>();
    for (const upload of lost) {
      const key = upload.into ? 'into' : 'from';
      const id = upload[key]?.id;
      if (id === undefined || upload.folder.link !== undefined) continue;
      if (!found.has(id)) found.set(id, await this.#deps.findAgain(id).catch(() => undefined));
      upload[key] = found.get(id) ?? upload[key];
      this.#forgetAttempt(upload);
    }
    this.#prepare(uploads);
  }

  #forgetAttempt(upload: Upload) {
    if (upload.begun.address !== undefined) this.#deps.discardUpload(upload.begun.address);
    upload.begun = {};
  }

  /** Removes all uploads that will not continue by themselves. */
  clear() {
    this.cancel(this.uploads.filter(({ state }) => state === 'missing'));
    this.uploads = this.uploads.filter(isUnfinished);
    this.#deps.changed();
  }

  #prepare(uploads: readonly Upload[]) {
    const waiting = uploads.filter(({ state }) => state === 'waiting');
    for (const group of Map.groupBy(waiting, (upload) => JSON.stringify(topOf(upload))).values())
      void this.#prepareIn(group);
  }

  /** Creates the folders first, so that files can be uploaded in any order. All were dropped on one folder. */
  async #prepareIn(uploads: readonly Upload[]) {
    const keyOf = (upload: Upload) => folderNames(upload).join('/');
    for (const upload of uploads) if (keyOf(upload) === '') upload.into ??= upload.from;
    const lacking = uploads.filter(({ into }) => into === undefined);
    const keys = [...new Set(lacking.map(keyOf))];
    const paths = keys.map((key) => (key === '' ? [] : key.split('/')));
    const results = lacking[0]
      ? await this.#deps
          .prepareFolders(topOf(lacking[0]), paths)
          .catch((error: unknown) => paths.map(() => toProblem(error)))
      : [];
    const folders = new Map(keys.map((key, index) => [key, results[index]]));
    const ready: Upload[] = [];
    for (const upload of uploads.filter(({ state }) => state === 'waiting')) {
      const into = upload.into ?? folders.get(keyOf(upload)) ?? unsent();
      if (into instanceof Problem) Object.assign(upload, { state: 'failed', problem: into });
      else if (upload.isFolder) upload.state = 'done';
      else ready.push(Object.assign(upload, { into }));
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
        if (problem.code === 'offline') forgetReplaceAll(upload);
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
    const { code, etag } = problem;
    const wasReplacing = upload.answer === 'replace';
    // Only a file has an ETag, and nothing else can be replaced.
    const isAskable = code === 'changed' || (code === 'exists' && !(wasReplacing && etag === undefined));
    if (isAskable) upload.existing = etag;
    if (!isAskable || upload.copy >= COPIES_MAX) {
      Object.assign(upload, { state: 'failed', problem });
    } else if (wasReplacing) {
      Object.assign(upload, { state: 'asking', answer: undefined, hasChanged: true });
      forgetReplaceAll(upload);
      this.#forgetAttempt(upload);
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
    this.#forgetAttempt(upload);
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

/** Whether both are small and go through the same link, if any. */
function canShareBatch(one: Upload, other: Upload): boolean {
  return isSmall(one) && isSmall(other) && one.folder.link === other.folder.link;
}

function sendingOf(upload: Upload): Sending[] {
  const { file, folder, into, begun } = upload;
  if (file === undefined || into === undefined) return [];
  const { to, ...condition } = targetOf(upload, into);
  return [{ file, to: { ...to, link: folder.link }, ...condition, begun }];
}

/** The top of a home or of a link is always the same folder. */
function anchorOfTop({ ns, path }: Place): FolderAnchor | undefined {
  return ns === undefined && path === '/' ? { ns: 'home', path } : undefined;
}

/** The folder that an upload was dropped on. */
function topOf({ folder, from }: Upload): Place {
  return from ? { link: folder.link, ns: from.ns, path: from.path } : folder;
}

/** "Replace all" does not cover what others save while the queue cannot work. */
function forgetReplaceAll({ batch }: Upload) {
  if (batch.answer === 'replace') batch.answer = undefined;
}

function unsent(): Problem {
  const detail = t('This was not sent before the page closed. Retry if you still want it uploaded.');
  return new Problem({ title: 'Unsent', status: 0, code: 'unsent', detail });
}

function folderNames({ names, isFolder }: Upload): readonly string[] {
  return isFolder ? names : names.slice(0, -1);
}
