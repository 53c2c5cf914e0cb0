/**
 * The service worker. Caches the app and its responses, so that it starts at once and opens offline with the
 * last seen data. Also receives files shared by other apps.
 */
import { BASE } from './base';
import { findKept, isKeptAddress, isServersAnswer, serveKept } from './kept';
import './notifications';
import './uploads';

const worker = self as unknown as ServiceWorkerGlobalScope;

/** Cache for the app shell. Asset names are content-hashed. */
const APP_CACHE = 'page';
/** Cache for file and folder responses, cleared on sign-out. */
const API_CACHE = 'seen';
/** Files that another app has shared. */
const INCOMING_CACHE = 'incoming';

/** More than one build's assets, so that only older builds' are evicted. */
const ASSET_COUNT_MAX = 400;
const RESPONSE_COUNT_MAX = 300;
const RESPONSE_SIZE_MAX = 2_000_000;
const CACHED_ENDPOINTS = /^\/api\/v1\/(site|session|entries|entry|marks|shared|trash|versions)$/;
/** The pages that an installed app starts with. They do not wait for the network. */
const START_PAGES = /^\/(files|photos|offline)?\/?$/;
const SHELL = `${BASE}/`;

worker.addEventListener('install', (event) => {
  // The page that has installed this worker did not pass through it.
  event.waitUntil(Promise.allSettled([worker.skipWaiting(), fetch(SHELL).then(storeAppShell)]));
});
worker.addEventListener('activate', (event) => {
  event.waitUntil(worker.clients.claim());
});

worker.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = new URL(request.url);
  if (url.origin !== worker.location.origin) return;
  const path = url.pathname.slice(BASE.length);
  if (request.method === 'POST' && path === '/incoming') event.respondWith(receiveSharedFiles(request));
  if (request.method !== 'GET') return;
  const endpoint = path.slice(path.lastIndexOf('/') + 1);
  if (path.startsWith('/assets/')) event.respondWith(serveAsset(request));
  else if (CACHED_ENDPOINTS.test(path)) event.respondWith(serveApi(request, endpoint));
  else if (path.startsWith('/api/') && isKeptAddress(url) && request.mode !== 'navigate')
    event.respondWith(serveKept(request, endpoint));
  // A download is a navigation too. Firefox breaks it off when it stops an idle worker that it passes through.
  else if (request.mode === 'navigate' && !path.startsWith('/api/'))
    event.respondWith(serveAppShell(event, START_PAGES.test(path)));
});

/** Serves immutable assets from the cache first. */
async function serveAsset(request: Request): Promise<Response> {
  const cached = await withCache(APP_CACHE, (cache) => cache.match(request, { ignoreVary: true }));
  if (cached !== undefined) return cached;
  const response = await fetch(request);
  if (response.ok) await store(APP_CACHE, request, response, ASSET_COUNT_MAX);
  return response;
}

/** Serves the app shell, which all views share. After a start from the cache, a new release shows at the next one. */
async function serveAppShell(event: FetchEvent, isStart: boolean): Promise<Response> {
  const fresh = fetch(event.request);
  event.waitUntil(fresh.then((response) => storeAppShell(response, isStart)).catch(() => undefined));
  const cached = await withCache(APP_CACHE, (cache) => cache.match(SHELL, { ignoreVary: true }));
  if (cached === undefined) return fresh;
  return isStart
    ? cached
    : fresh.then(
        (response) => (isServersAnswer(response) ? response : cached),
        () => cached,
      );
}

/** Stores the files that the shell needs before the shell itself, so that it always starts. */
async function storeAppShell(response: Response, isStart = false) {
  if (!response.ok || !response.headers.get('Content-Type')?.startsWith('text/html')) {
    // A proxy wants a sign-in of its own, which the next start must show.
    if (isStart && isServersAnswer(response))
      await withCache(APP_CACHE, (cache) => cache.delete(SHELL, { ignoreVary: true }));
    return;
  }
  const [shell, text] = [response.clone(), await response.clone().text()];
  const assets = Array.from(text.matchAll(/"([^"]*\/assets\/[^"]+)"/g), ([, path = '']) => new Request(path));
  const stored = await Promise.all(assets.map(serveAsset));
  if (stored.length > 0 && stored.every(({ ok }) => ok))
    await withCache(APP_CACHE, (cache) => cache.put(SHELL, shell));
}

async function serveApi(request: Request, endpoint: string): Promise<Response> {
  const findCopy = async () => {
    const kept = endpoint.startsWith('entr')
      ? await findKept(request, endpoint).catch(() => undefined)
      : undefined;
    return kept ?? withCache(API_CACHE, (cache) => cache.match(request));
  };
  let response: Response;
  try {
    response = await fetch(request);
  } catch (error) {
    const copy = await findCopy();
    if (copy === undefined) throw error;
    return copy;
  }
  const size = Number(response.headers.get('Content-Length') ?? 0);
  if (response.ok && size <= RESPONSE_SIZE_MAX) {
    await store(API_CACHE, request, response, RESPONSE_COUNT_MAX);
  } else if (response.status === 401 || response.status === 403) {
    await withCache(API_CACHE, (cache) => cache.delete(request));
  } else if (response.status === 502 || response.status === 504) {
    return (await findCopy()) ?? response;
  }
  return response;
}

/** Caches a response, evicting the oldest entries. */
function store(name: string, request: Request, response: Response, countMax: number) {
  return withCache(name, async (cache) => {
    await cache.put(request, response.clone());
    const all = await cache.keys();
    await Promise.all(all.slice(0, Math.max(0, all.length - countMax)).map((old) => cache.delete(old)));
  });
}

/** Storage may be full or forbidden, which must not fail a request. */
function withCache<T>(name: string, use: (cache: Cache) => Promise<T>): Promise<T | undefined> {
  return caches
    .open(name)
    .then(use)
    .catch(() => undefined);
}

/** Caches files shared by another app until the page has asked the user where to store them. */
async function receiveSharedFiles(request: Request): Promise<Response> {
  const cache = await caches.open(INCOMING_CACHE);
  const files = (await request.formData()).getAll('files').filter((each) => each instanceof File);
  await Promise.all(
    files.map((file, index) => {
      const headers = { 'Content-Type': file.type, 'X-Name': encodeURIComponent(file.name) };
      return cache.put(`/incoming/${Date.now()}-${index}`, new Response(file, { headers }));
    }),
  );
  return Response.redirect(`${BASE}/files`, 303);
}
