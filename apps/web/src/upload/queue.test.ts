import { beforeEach, expect, test } from 'vitest';
import { Problem } from '../api/problem';
import type { Place } from '../places/place';
import type { SavedUpload } from './saved';
import { copyName } from './names';
import { UploadQueue, type QueueDeps, type Sending, type Upload } from './queue';

const FOLDER: Place = { path: '/in' };
const refusal = (code: Problem['code'], more = {}) =>
  new Problem({ title: '', status: 0, code, detail: code, ...more });

/** A fake server that stores uploads, except those that `refuses` rejects. */
class Server implements QueueDeps {
  stored = () => undefined;
  changed = () => undefined;
  pause = () => Promise.resolve();
  discardUpload = (address: string) => void this.discarded.push(address);
  files: string[] = [];
  folders: string[] = [];
  refuses = new Map<string, Problem['code'][]>();
  discarded: string[] = [];
  /** Number of files in each request. */
  requests: number[] = [];
  sending = 0;
  sendingMax = 0;
  isStalled = false;

  async send(files: readonly Sending[], onSent: (bytes: number) => void, signal: AbortSignal) {
    this.sendingMax = Math.max(this.sendingMax, ++this.sending);
    this.requests.push(files.length);
    onSent(1);
    await Promise.resolve();
    if (this.isStalled) await new Promise((done) => signal.addEventListener('abort', done));
    this.sending -= 1;
    if (signal.aborted) throw refusal('offline');
    return files.map(({ to: { path }, isNew, etag }) => {
      const code = this.refuses.get(path)?.shift();
      if (code !== undefined) return refusal(code);
      const found = String(this.files.filter((each) => each === path).length);
      if (isNew && this.files.includes(path)) return refusal('exists', { etag: found });
      if (!isNew && etag !== found) return refusal('changed', { etag: found });
      this.files.push(path);
      return undefined;
    });
  }

  prepareFolders(top: Place, paths: string[][]) {
    this.folders.push(...paths.map((path) => path.join('/')));
    const anchorOf = (names: string[]) => ({ ns: 'anchor', path: [top.path, ...names].join('/'), id: '1' });
    return Promise.resolve(
      paths.map((path) => (path.includes('taken') ? refusal('exists') : anchorOf(path))),
    );
  }

  findAgain = () => Promise.resolve({ ns: 'anchor', path: '/found again', id: '1' });
}

let server: Server;
let queue: UploadQueue;
beforeEach(() => {
  server = new Server();
  queue = new UploadQueue(server);
});

function add(...paths: string[]) {
  const files = paths.filter((path) => !path.endsWith('/')).map((path) => path.split('/'));
  const folders = paths.filter((path) => path.endsWith('/')).map((path) => path.slice(0, -1).split('/'));
  queue.add(FOLDER, { files: files.map((names) => ({ names, file: new File(['x'], 'x') })), folders });
}

/** Adds files too large to be batched. */
function addLarge(...names: string[]) {
  const file = new File([new Uint8Array(300_000)], 'x');
  queue.add(FOLDER, { files: names.map((name) => ({ names: [name], file })), folders: [] });
}

/** Waits until the queue is idle. */
async function settled() {
  await expect
    .poll(() => queue.uploads.every(({ state }) => state !== 'waiting' && state !== 'sending'))
    .toBe(true);
}

const states = () => queue.uploads.map((upload) => upload.state).join(' ');

test('folders are created first, then small files are batched', async () => {
  add('a/b/1', 'a/2', 'a/empty/', '3');
  await settled();
  expect(server.folders).toEqual(['a/empty', 'a/b', 'a', '']);
  expect(server.files).toEqual(['/in/a/b/1', '/in/a/2', '/in/3']);
  expect(server.requests).toEqual([3]);
  expect(queue.isBusy).toBe(false);
});

test('large files are sent separately from other files, five at a time', async () => {
  addLarge('1', '2', '3', '4', '5', '6');
  await settled();
  expect(server.sendingMax).toBe(5);
  expect(server.requests).toEqual([1, 1, 1, 1, 1, 1]);
  queue.setPaused(true);
  add('a', 'b');
  queue.add({ link: '7', path: '/in' }, { files: [{ names: ['c'], file: new File([], 'c') }], folders: [] });
  queue.setPaused(false);
  await settled();
  expect(server.requests.slice(6)).toEqual([2, 1]);
});

test('ten thousand files take few requests', async () => {
  add(...Array.from({ length: 10_000 }, (_, index) => String(index)));
  await settled();
  expect(server.requests).toHaveLength(100);
  expect(new Set(server.files).size).toBe(10_000);
});

test('a failed upload blocks no others, and can be retried', async () => {
  server.refuses.set('/in/1', ['no_room']).set('/in/2', ['busy', 'offline']);
  add('1', '2', '3', 'taken/4');
  await settled();
  expect(states()).toBe('failed done done failed');
  expect(queue.uploads[0]?.problem?.code).toBe('no_room');
  queue.retry();
  await settled();
  expect(states()).toBe('done done done failed');
});

test('a name conflict prompts the user, whose choice can apply to all', async () => {
  server.files = ['/in/a.txt', '/in/a (2).txt', '/in/b', '/in/c', '/in/d'];
  add('a.txt', 'b', 'c', 'd', 'new');
  await settled();
  expect(states()).toBe('asking asking asking asking done');
  const [a, b, c] = queue.uploads as [Upload, Upload, Upload];
  queue.answer(a, 'keep-both', false);
  queue.answer(b, 'skip', false);
  await settled();
  expect(server.files.at(-1)).toBe('/in/a (3).txt');
  queue.answer(c, 'replace', true);
  await settled();
  expect(states()).toBe('done skipped done done done');
  expect(server.files.filter((path) => path === '/in/c' || path === '/in/d')).toHaveLength(4);
});

test('a cancelled upload stops at once', async () => {
  server.isStalled = true;
  addLarge('1', '2', '3', '4', '5', '6');
  await expect.poll(() => server.sending).toBe(5);
  queue.cancelAll();
  await settled();
  expect(states()).toBe(Array(6).fill('cancelled').join(' '));
  expect(server.files).toEqual([]);
  queue.clear();
  expect(queue.uploads).toEqual([]);
});

test('cancelling one upload does not cancel others', async () => {
  server.isStalled = true;
  add('1', '2', '3');
  await expect.poll(() => server.sending).toBe(1);
  server.isStalled = false;
  const [first, second] = queue.uploads as [Upload, Upload];
  second.begun.address = '/uploads/2';
  queue.cancel([second]);
  await settled();
  expect(states()).toBe('done cancelled done');
  expect(server.files).toEqual(['/in/1', '/in/3']);
  expect(server.discarded).toEqual(['/uploads/2']);
  expect(first.sent).toBe(1);
});

test('copies get numbered names', () => {
  const cases = {
    'a.txt': 'a (2).txt',
    'a.tar.gz': 'a (2).tar.gz',
    '.bashrc': '.bashrc (2)',
    a: 'a (2)',
    'v1. x': 'v1. x (2)',
  };
  for (const [name, want] of Object.entries(cases)) expect(copyName(name, 2)).toBe(want);
});

test('uploads left by a closed page resume, or are matched with the next selection', async () => {
  const common = {
    folder: FOLDER,
    into: { ns: 'anchor', path: '/' },
    isFolder: false,
    modified: 7,
    copy: 2,
    begun: {},
  };
  const saved = (name: string, more: Partial<SavedUpload> = {}): SavedUpload => {
    return { ...common, batch: {}, names: ['a', name], size: 3, ...more };
  };
  const file = (text: string) => new File([text], 'x', { lastModified: 7 });
  const begun = { address: '/uploads/1' };
  queue.restore([
    saved('kept', { file: file('abc') }),
    saved('came through', { sent: 3 }),
    saved('again', { begun, sent: 2 }),
    saved('changed', { begun }),
  ]);
  await settled();
  expect(states()).toBe('done done missing missing');
  const files = [
    { names: ['again'], file: file('abc') },
    { names: ['changed'], file: file('abcd') },
  ];
  queue.add({ path: '/in/a' }, { files, folders: [] });
  await settled();
  expect(queue.uploads.map(({ names, state }) => `${names.join('/')} ${state}`)).toEqual([
    'a/kept done',
    'a/came through done',
    'a/again done',
    'a/changed cancelled',
    'changed done',
  ]);
  expect(server.discarded).toEqual(['/uploads/1']);
});

test('a retry asks again if the file has changed since it was to be replaced', async () => {
  server.files = ['/in/a'];
  add('a');
  await settled();
  const [upload] = queue.uploads as [Upload];
  server.refuses.set('/in/a', ['locked']);
  queue.answer(upload, 'replace', true);
  await settled();
  server.files.push('/in/a');
  queue.retry();
  await settled();
  expect([states(), upload.hasChanged, server.files.length]).toEqual(['asking', true, 2]);
  queue.answer(upload, 'replace', false);
  await settled();
  expect([states(), server.files.length]).toEqual(['done', 3]);
});

test('after a reload, only what has its folder and was never refused is sent unasked', async () => {
  const into = { ns: 'anchor', path: '/seen', id: '1' };
  const saved = (name: string, more: Partial<SavedUpload>): SavedUpload => {
    const common = { folder: FOLDER, isFolder: false, modified: 7, copy: 2, begun: {}, size: 1 };
    return { ...common, batch: { answer: 'replace' }, names: [name], file: new File(['x'], 'x'), ...more };
  };
  server.files = ['/seen/taken', '/in/earlier'];
  queue.restore([
    saved('sent', { into }),
    saved('taken', { into }),
    saved('locked', { into, refusal: { title: '', status: 423, code: 'locked', detail: '' } }),
    saved('ended', {
      into,
      refusal: { title: '', status: 403, code: 'denied', detail: '', is_access_ended: true },
    }),
    saved('earlier', { answer: 'replace', begun: { address: '/uploads/1' } }),
  ]);
  await settled();
  expect(states()).toBe('done asking failed failed failed');
  expect(server.discarded).toEqual(['/uploads/1']);
  queue.retry();
  await settled();
  expect(states()).toBe('done asking done done asking');
  expect(server.files.slice(2)).toEqual(['/seen/sent', '/seen/locked', '/found again/ended']);
});
