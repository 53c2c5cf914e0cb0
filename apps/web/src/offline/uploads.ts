/**
 * Continues the uploads of closed pages, in browsers with Background Sync. Whatever needs an answer or a message
 * is left for the next page.
 */
import { startHeaders, TUS_VERSION } from '../upload/metadata';
import { change, list, lockOf, SYNC_TAG, type Key } from '../upload/store';
import { targetOf } from '../upload/target';
import { BASE } from './base';

/** The part of a saved upload that matters here. */
interface Saved {
  folder: { link?: string };
  into?: { ns: string; path: string };
  existing?: string;
  refusal?: unknown;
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
class Refusal extends Error {
  constructor(readonly problem?: { code?: string }) {
    super();
  }
}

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
    if (!saved?.into || saved.refusal || saved.folder.link !== undefined) continue;
    try {
      saved.begun.address ??= await begin(file, targetOf(saved, saved.into));
      await upload(key, saved, file, isWanted);
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      // The page asks about a name that is taken, and starts again if the server has forgotten the upload.
      const isForPage = ['exists', 'changed', 'conflict', 'not_found', 'sign_in_needed'].includes(
        error.problem?.code ?? '',
      );
      if (!isForPage) await change((stores) => stores.facts.put({ ...saved, refusal: error.problem }, key));
    }
  }
}

async function upload(key: Key, saved: Saved, file: File, isWanted: () => Promise<boolean>) {
  const { address = '' } = saved.begun;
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

async function begin(file: File, { to, ...condition }: ReturnType<typeof targetOf>): Promise<string> {
  const response = await request(`${API}/uploads`, {
    method: 'POST',
    headers: startHeaders(file, to, condition),
  });
  return response.headers.get('Location') ?? '';
}

/** Any error but a `Refusal` makes the browser try again later. */
async function request(address: string, init?: RequestInit): Promise<Response> {
  const response = await fetch(address, init);
  if (response.ok) return response;
  throw [429, 502, 503, 504].includes(response.status)
    ? new Error('the server is unavailable')
    : new Refusal((await response.json().catch(() => undefined)) as Refusal['problem']);
}

function ignoreRefusal(error: unknown): undefined {
  if (!(error instanceof Refusal)) throw error;
  return undefined;
}
