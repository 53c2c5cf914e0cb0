/**
 * Continues the uploads of closed pages, in browsers with Background Sync. Whatever needs an answer or a message
 * is left for the next page.
 */
import { startHeaders, TUS_VERSION } from '../upload/metadata';
import { copyName } from '../upload/names';
import { change, list, lockOf, SYNC_TAG, type Key } from '../upload/store';
import { BASE } from './base';

/** The part of a saved upload that matters here. */
interface Saved {
  folder: { link?: string; ns?: string; path: string };
  names: string[];
  answer?: string;
  copy: number;
  begun: { address?: string; isSent?: boolean };
}

const API = `${BASE}/api/v1`;
/** Browsers end the event after three minutes, and try again later. */
const WAIT_MS = 150_000;
/** Less than any proxy's default limit. */
const PIECE_SIZE = 1_000_000;

/** The server has refused one upload, which the page will explain. */
class Refusal extends Error {}

self.addEventListener('sync', (event) => {
  const sync = event as ExtendableEvent & { tag: string };
  if (sync.tag === SYNC_TAG) sync.waitUntil(continueUploads());
});

async function continueUploads() {
  const pages = new Map((await list('files')).map(([[owner, page]]) => [page, owner]));
  const resume = async ([page, owner]: [string, string]) => {
    try {
      await navigator.locks.request(lockOf(page), { signal: AbortSignal.timeout(WAIT_MS) }, () =>
        drain(owner, page),
      );
    } catch (error) {
      if ((await list('files', [owner, page])).length > 0) throw error;
    }
  };
  const failed = (await Promise.allSettled([...pages].map(resume))).find(
    ({ status }) => status === 'rejected',
  );
  if (failed) throw new Error('some uploads are left');
}

async function drain(owner: string, page: string) {
  const files = await list<File>('files', [owner, page]);
  if (files.length === 0) return;
  const facts = new Map((await list<Saved>('facts', [owner, page])).map(([[, , id], saved]) => [id, saved]));
  // Somebody else may have signed in since.
  const session = await request(`${API}/session`).catch(ignoreRefusal);
  if (((await session?.json()) as { home: string } | undefined)?.home !== owner) return;
  // A page that has opened shows the progress, so it takes over.
  const isWanted = async () =>
    (await navigator.locks.query()).pending?.some(({ name }) => name === lockOf(page)) === true;
  for (const [key, file] of files) {
    const saved = facts.get(key[2]);
    if (await isWanted()) return;
    if (saved && saved.folder.link === undefined)
      await upload(key, saved, file, isWanted).catch(ignoreRefusal);
  }
}

async function upload(key: Key, saved: Saved, file: File, isWanted: () => Promise<boolean>) {
  const address = saved.begun.address ?? (await begin(saved, file));
  await change(({ facts }) => facts.put({ ...saved, begun: { ...saved.begun, address, isSent: true } }, key));
  const offsetAfter = async (init: RequestInit) =>
    Number((await request(address, init)).headers.get('Upload-Offset'));
  for (let offset = await offsetAfter({ method: 'HEAD', headers: TUS_VERSION }); offset < file.size;) {
    if (await isWanted()) return;
    const headers = {
      ...TUS_VERSION,
      'Upload-Offset': String(offset),
      'Content-Type': 'application/offset+octet-stream',
    };
    offset = await offsetAfter({ method: 'PATCH', headers, body: file.slice(offset, offset + PIECE_SIZE) });
  }
  await change(({ facts, files }) => [facts.delete(key), files.delete(key)]);
}

async function begin({ folder, names, answer, copy }: Saved, file: File): Promise<string> {
  const parent = [folder.path.replace(/\/$/, ''), ...names.slice(0, -1)].join('/');
  if (names.length > 1) {
    const body = JSON.stringify({ ns: folder.ns, changes: [{ op: 'mkdir', path: parent, parents: true }] });
    await request(`${API}/changes`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body,
    });
  }
  const name = names.at(-1) ?? '';
  const to = { ns: folder.ns, path: `${parent}/${answer === 'keep-both' ? copyName(name, copy) : name}` };
  const response = await request(`${API}/uploads`, {
    method: 'POST',
    headers: startHeaders(file, to, answer !== 'replace'),
  });
  return response.headers.get('Location') ?? '';
}

/** Any error but a `Refusal` makes the browser try again later. */
async function request(address: string, init?: RequestInit): Promise<Response> {
  const response = await fetch(address, init);
  if (response.ok) return response;
  throw [429, 502, 503, 504].includes(response.status)
    ? new Error('the server is unavailable')
    : new Refusal();
}

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof Refusal)) throw error;
  return undefined;
}
