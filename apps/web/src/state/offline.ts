/** Access to the caches of the service worker (`offline/worker.ts`), which needs localhost or HTTPS. */
import { BASE } from '../places/base';

const isSupported = 'serviceWorker' in navigator && 'caches' in window;

export function registerServiceWorker() {
  if (!isSupported || import.meta.env.DEV) return;
  // If registration fails, the app still works online.
  navigator.serviceWorker.register(`${BASE}/worker.js`).catch(() => undefined);
}

/** Clears cached responses, so that the next user cannot see them. */
export async function clearCachedResponses(): Promise<void> {
  if (isSupported) await caches.delete('seen');
}

/** Returns the files that another app has shared, and removes them from the cache. */
export async function takeIncoming(): Promise<File[]> {
  if (!isSupported || !(await caches.has('incoming'))) return [];
  const cache = await caches.open('incoming');
  const files = await Promise.all(
    (await cache.keys()).map(async (request) => {
      const cached = await cache.match(request);
      if (cached === undefined) return [];
      const name = decodeURIComponent(cached.headers.get('X-Name') ?? '') || 'file';
      return [new File([await cached.blob()], name, { type: cached.headers.get('Content-Type') ?? '' })];
    }),
  );
  await caches.delete('incoming');
  return files.flat();
}
