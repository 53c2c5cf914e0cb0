/**
 * The service worker. Uses the network first and caches responses, so that the app opens offline with the
 * last seen data. Also receives files shared by other apps.
 */
import './notifications';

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
const CACHED_ENDPOINTS = /^\/api\/v1\/(session|entries|entry|shared|trash|versions)$/;

worker.addEventListener('install', (event) => {
  event.waitUntil(worker.skipWaiting());
});
worker.addEventListener('activate', (event) => {
  event.waitUntil(worker.clients.claim());
});

worker.addEventListener('fetch', (event) => {
  const { request } = event;
  const url = new URL(request.url);
  if (url.origin !== worker.location.origin) return;
  if (request.method === 'POST' && url.pathname === '/incoming')
    event.respondWith(receiveSharedFiles(request));
  if (request.method !== 'GET') return;
  if (url.pathname.startsWith('/assets/')) event.respondWith(serveAsset(request));
  else if (request.mode === 'navigate') event.respondWith(serveAppShell(request));
  else if (CACHED_ENDPOINTS.test(url.pathname)) event.respondWith(serveApi(request));
});

/** Serves immutable assets from the cache first. */
async function serveAsset(request: Request): Promise<Response> {
  const cache = await caches.open(APP_CACHE);
  const cached = await cache.match(request);
  if (cached !== undefined) return cached;
  const response = await fetch(request);
  if (response.ok) await store(cache, request, response, ASSET_COUNT_MAX);
  return response;
}

/** Serves the app shell, which all views share. */
async function serveAppShell(request: Request): Promise<Response> {
  const cache = await caches.open(APP_CACHE);
  try {
    const response = await fetch(request);
    if (response.ok && response.headers.get('Content-Type')?.startsWith('text/html')) {
      await cache.put('/', response.clone());
    }
    return response;
  } catch (error) {
    const cached = await cache.match('/');
    if (cached === undefined) throw error;
    return cached;
  }
}

async function serveApi(request: Request): Promise<Response> {
  const cache = await caches.open(API_CACHE);
  try {
    const response = await fetch(request);
    const size = Number(response.headers.get('Content-Length') ?? 0);
    if (response.ok && size <= RESPONSE_SIZE_MAX) {
      await store(cache, request, response, RESPONSE_COUNT_MAX);
    } else if (response.status === 401 || response.status === 403) {
      await cache.delete(request);
    }
    return response;
  } catch (error) {
    const cached = await cache.match(request);
    if (cached === undefined) throw error;
    return cached;
  }
}

/** Caches a response, evicting the oldest entries. */
async function store(cache: Cache, request: Request, response: Response, countMax: number) {
  await cache.put(request, response.clone());
  const all = await cache.keys();
  await Promise.all(all.slice(0, Math.max(0, all.length - countMax)).map((old) => cache.delete(old)));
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
  return Response.redirect('/files', 303);
}
