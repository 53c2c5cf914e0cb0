/** Answers from the copies that are kept offline, when the server cannot. */
import {
  contentKey,
  conversionKey,
  covers,
  KEPT_CACHE,
  KEPT_PARAMETER,
  LIST_KEY,
  PARTS,
  PATIENCE_MS,
  readIndex,
  type KeptEntry,
  type KeptPlace,
} from '../kept/copy';

/** Whether the server's last answer took too long. Then copies are served at once, until one is in time. */
let isSilent = false;

/** The server's answer, or the copy if that fails or takes too long. */
export async function orKept(
  fresh: Promise<Response>,
  request: Request,
  endpoint: string,
): Promise<Response> {
  const answered = fresh.then(isServersAnswer, () => false);
  const late = new Promise<'late'>((done) => setTimeout(done, PATIENCE_MS, 'late'));
  const outcome = Promise.race([answered, late]).then((first) => {
    isSilent = first === 'late';
    return first === true;
  });
  if (!isSilent && (await outcome)) return fresh;
  return (await findKept(request, endpoint).catch(() => undefined)) ?? fresh;
}

export function placeOf({ url }: Request): { ns: string | undefined; path: string } {
  const query = new URL(url).searchParams;
  return { ns: query.get('ns') ?? undefined, path: query.get('path') ?? '/' };
}

export function isKeptAddress(url: URL): boolean {
  return url.searchParams.has(KEPT_PARAMETER);
}

/** False for what a proxy answers in the place of a server that is down. */
export function isServersAnswer({ status }: Response): boolean {
  return status < 502;
}

async function findKept(request: Request, endpoint: string): Promise<Response | undefined> {
  if (!(await caches.has(KEPT_CACHE))) return undefined;
  const cache = await caches.open(KEPT_CACHE);
  const query = new URL(request.url).searchParams;
  const { ns, path } = placeOf(request);
  const places = ((await (await cache.match(LIST_KEY))?.json()) ?? []) as KeptPlace[];
  for (const { key } of places.filter((place) => covers(place, ns, path))) {
    const index = await readIndex(cache, key);
    const slash = path.lastIndexOf('/');
    const siblings = index?.folders[path.slice(0, slash) || '/'];
    const entry =
      path === index?.path ? index.entry : siblings?.find(({ name }) => name === path.slice(slash + 1));
    if (index === undefined || entry === undefined) continue;
    if (endpoint === 'entry') return Response.json({ ...entry, role: index.role });
    if (endpoint === 'entries') {
      const entries = query.has('after') ? undefined : index.folders[path];
      return entries && Response.json({ seq: 0, count: entries.length, entries, next: null });
    }
    if (Number(query.get('version') ?? entry.version) !== entry.version) continue;
    const converted = await findConverted(cache, entry, endpoint, query);
    if (converted) return converted;
    const part = Object.entries(PARTS).find(([name]) => name === endpoint)?.[1];
    const stored = part && (await cache.match(contentKey(entry, part), { ignoreVary: true }));
    if (stored) return inRange(stored, request.headers.get('Range'));
  }
  return undefined;
}

async function findConverted(
  cache: Cache,
  entry: KeptEntry,
  endpoint: string,
  query: URLSearchParams,
): Promise<Response | undefined> {
  const find = (piece: Parameters<typeof conversionKey>[1]) =>
    cache.match(conversionKey(entry, piece), { ignoreVary: true });
  if (query.get('etag') !== entry.etag) return undefined;
  if (endpoint === 'video') return find('video');
  if (endpoint === 'segment.ts') return find(`${query.get('side') ?? ''}-${query.get('number') ?? ''}`);
  const playlist = endpoint === 'playlist.m3u8' ? await (await find('playlist'))?.text() : undefined;
  if (playlist === undefined) return undefined;
  const file = new URLSearchParams(query);
  file.delete('side');
  const headers = { 'Content-Type': 'application/vnd.apple.mpegurl' };
  return new Response(playlist.replaceAll('?', `?${file.toString()}&`), { headers });
}

/** Players and the PDF viewer ask for parts of a file. */
async function inRange(stored: Response, range: string | null): Promise<Response> {
  const [, first, last] = /^bytes=(\d+)-(\d*)$/.exec(range ?? '') ?? [];
  if (first === undefined) return stored;
  const whole = await stored.blob();
  const [start, end] = [Number(first), Math.min(whole.size, last ? Number(last) + 1 : Infinity)];
  if (start >= end)
    return new Response(null, { status: 416, headers: { 'Content-Range': `bytes */${whole.size}` } });
  const headers = new Headers(stored.headers);
  headers.set('Content-Range', `bytes ${start}-${end - 1}/${whole.size}`);
  headers.set('Content-Length', String(end - start));
  return new Response(whole.slice(start, end), { status: 206, headers });
}
