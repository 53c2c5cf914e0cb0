/**
 * The service worker. Caches the app and its responses, so that it starts at once and opens offline with the
 * last seen data. Also receives files shared by other apps.
 */
import { covers, UNCACHED_HEADER } from '../kept/copy';
import { BASE } from './base';
import { isKeptAddress, isServersAnswer, orKept, placeOf } from './kept';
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
/** Cached while something else answers in the app's place, such as a proxy with a sign-in of its own. */
const INTERCEPTED = '/intercepted';

worker.addEventListener('install', (event) => {
  // The page that has installed this worker did not pass through it.
  event.waitUntil(Promise.all([worker.skipWaiting(), updateAppShell()]));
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
  if (request.method !== 'GET' || request.headers.has(UNCACHED_HEADER)) return;
  const endpoint = path.slice(path.lastIndexOf('/') + 1);
  if (path.startsWith('/assets/')) event.respondWith(serveAsset(request));
  else if (CACHED_ENDPOINTS.test(path)) event.respondWith(serveApi(request, endpoint));
  else if (path.startsWith('/api/') && isKeptAddress(url) && request.mode !== 'navigate')
    event.respondWith(orKept(fetch(request), request, endpoint));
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
  const cached = await withCache(APP_CACHE, (cache) => cache.match(SHELL, { ignoreVary: true }));
  const isIntercepted = (await withCache(APP_CACHE, (cache) => cache.match(INTERCEPTED))) !== undefined;
  event.waitUntil(updateAppShell());
  if (cached === undefined) return fetch(event.request);
  if (isStart && !isIntercepted) return cached;
  const response = await fetch(event.request).catch(() => undefined);
  return response && isServersAnswer(response) ? response : cached;
}

/** Stores the files that the shell needs before the shell itself, so that it always starts. */
async function updateAppShell() {
  const response = await fetch(SHELL, { redirect: 'manual' }).catch(() => undefined);
  if (response === undefined || !isServersAnswer(response)) return;
  await withCache(APP_CACHE, async (cache) => {
    const text = response.ok ? await response.clone().text() : '';
    const assets = Array.from(
      text.matchAll(/"(\/[^"]*assets\/[^"]+)"/g),
      ([, path = '']) => new Request(path),
    );
    if (assets.length === 0) return cache.put(INTERCEPTED, new Response());
    await cache.delete(INTERCEPTED);
    if ((await Promise.all(assets.map(serveAsset))).every(({ ok }) => ok)) await cache.put(SHELL, response);
  });
}

async function serveApi(request: Request, endpoint: string): Promise<Response> {
  const fresh = fetch(request).then(async (response) => {
    const size = Number(response.headers.get('Content-Length') ?? 0);
    if (response.ok && size <= RESPONSE_SIZE_MAX)
      await store(API_CACHE, request, response, RESPONSE_COUNT_MAX);
    else if (isRefusal(response)) await forget(request, endpoint);
    return response;
  });
  const answer = endpoint.startsWith('entr') ? orKept(fresh, request, endpoint) : fresh;
  const response = await answer.catch(() => undefined);
  if (response && response.status !== 502 && response.status !== 504) return response;
  return (await withCache(API_CACHE, (cache) => cache.match(request))) ?? answer;
}

function isRefusal({ status, headers }: Response): boolean {
  return [401, 403, 404].includes(status) && headers.get('Content-Type') === 'application/problem+json';
}

/** Removes a response, and for a file or folder all that was seen in it. */
function forget(request: Request, endpoint: string) {
  return withCache(API_CACHE, async (cache) => {
    const isInside = (other: Request) => {
      const { ns, path } = placeOf(other);
      return other.url.includes('path=') && covers(placeOf(request), ns, path);
    };
    const gone = endpoint.startsWith('entr') ? (await cache.keys()).filter(isInside) : [request];
    await Promise.all(gone.map((each) => cache.delete(each)));
  });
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
