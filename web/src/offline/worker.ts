/**
 * The service worker. Uses the network first and caches responses, so that the app opens offline with the
 * last seen data. Also receives files shared by other apps.
 */
import './notifications';

const worker = self as unknown as ServiceWorkerGlobalScope;

/** Cache for the app shell. Asset names are content-hashed. */
const PAGE = 'page';
/** Cache for file and folder responses, cleared on sign-out. */
const SEEN = 'seen';
/** Files that another app has shared. */
const INCOMING = 'incoming';

/** More than one build's assets, so that only older builds' are evicted. */
const PART_COUNT_MAX = 400;
const SEEN_COUNT_MAX = 300;
const SEEN_SIZE_MAX = 2_000_000;
const REMEMBERED = /^\/api\/v1\/(session|entries|entry|shared|trash|versions)$/;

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
  if (request.method === 'POST' && url.pathname === '/incoming') event.respondWith(takeFiles(request));
  if (request.method !== 'GET') return;
  if (url.pathname.startsWith('/assets/')) event.respondWith(part(request));
  else if (request.mode === 'navigate') event.respondWith(page(request));
  else if (REMEMBERED.test(url.pathname)) event.respondWith(seen(request));
});

/** Serves immutable assets from the cache first. */
async function part(request: Request): Promise<Response> {
  const cache = await caches.open(PAGE);
  const known = await cache.match(request);
  if (known !== undefined) return known;
  const answer = await fetch(request);
  if (answer.ok) await keep(cache, request, answer, PART_COUNT_MAX);
  return answer;
}

/** Serves the app shell, which all views share. */
async function page(request: Request): Promise<Response> {
  const cache = await caches.open(PAGE);
  try {
    const answer = await fetch(request);
    if (answer.ok && answer.headers.get('Content-Type')?.startsWith('text/html')) {
      await cache.put('/', answer.clone());
    }
    return answer;
  } catch (error) {
    const known = await cache.match('/');
    if (known === undefined) throw error;
    return known;
  }
}

async function seen(request: Request): Promise<Response> {
  const cache = await caches.open(SEEN);
  try {
    const answer = await fetch(request);
    const size = Number(answer.headers.get('Content-Length') ?? 0);
    if (answer.ok && size <= SEEN_SIZE_MAX) {
      await keep(cache, request, answer, SEEN_COUNT_MAX);
    } else if (answer.status === 401 || answer.status === 403) {
      await cache.delete(request);
    }
    return answer;
  } catch (error) {
    const known = await cache.match(request);
    if (known === undefined) throw error;
    return known;
  }
}

/** Caches a response, evicting the oldest entries. */
async function keep(cache: Cache, request: Request, answer: Response, countMax: number) {
  await cache.put(request, answer.clone());
  const all = await cache.keys();
  await Promise.all(all.slice(0, Math.max(0, all.length - countMax)).map((old) => cache.delete(old)));
}

/** Caches files shared by another app until the page has asked the user where to store them. */
async function takeFiles(request: Request): Promise<Response> {
  const cache = await caches.open(INCOMING);
  const files = (await request.formData()).getAll('files').filter((each) => each instanceof File);
  await Promise.all(
    files.map((file, place) => {
      const headers = { 'Content-Type': file.type, 'X-Name': encodeURIComponent(file.name) };
      return cache.put(`/incoming/${Date.now()}-${place}`, new Response(file, { headers }));
    }),
  );
  return Response.redirect('/files', 303);
}
