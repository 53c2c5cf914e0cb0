/** Access to the caches of the service worker (`offline/worker.ts`), which needs localhost or HTTPS. */
import workerAddress from '../offline/worker.ts?worker&url';
import { SYNC_TAG } from '../upload/store';

const isSupported = 'serviceWorker' in navigator && 'caches' in window;

export function registerServiceWorker() {
  if (!isSupported || import.meta.env.DEV) return;
  // If registration fails, the app still works online.
  navigator.serviceWorker.register(workerAddress).catch(() => undefined);
}

/** Asks the browser to finish the saved uploads if this page closes. Only some browsers can. */
export async function uploadInBackground(): Promise<void> {
  const registration = isSupported ? await navigator.serviceWorker.getRegistration() : undefined;
  await (registration as { sync?: { register(tag: string): Promise<void> } } | undefined)?.sync?.register(
    SYNC_TAG,
  );
}

/** Clears cached responses, so that the next user cannot see them. */
export async function clearCachedResponses(): Promise<void> {
  if (isSupported) await caches.delete('seen');
}

/** Whether files that another app has shared are waiting. */
export async function hasIncoming(): Promise<boolean> {
  return isSupported && (await caches.has('incoming'));
}

/** Returns the files that another app has shared, and removes them from the cache. */
export async function takeIncoming(): Promise<File[]> {
  if (!(await hasIncoming())) return [];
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
