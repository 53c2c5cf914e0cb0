/** Access to the caches of the service worker (`offline/worker.ts`), which needs localhost or HTTPS. */
const isSupported = 'serviceWorker' in navigator && 'caches' in window;

export function keepForLater() {
  if (!isSupported || import.meta.env.DEV) return;
  // If registration fails, the app still works online.
  navigator.serviceWorker.register('/worker.js').catch(() => undefined);
}

/** Clears cached responses, so that the next user cannot see them. */
export async function forgetSeen(): Promise<void> {
  if (isSupported) await caches.delete('seen');
}

/** Returns the files that another app has shared, and removes them from the cache. */
export async function takeIncoming(): Promise<File[]> {
  if (!isSupported || !(await caches.has('incoming'))) return [];
  const cache = await caches.open('incoming');
  const files = await Promise.all(
    (await cache.keys()).map(async (request) => {
      const kept = await cache.match(request);
      if (kept === undefined) return [];
      const name = decodeURIComponent(kept.headers.get('X-Name') ?? '') || 'file';
      return [new File([await kept.blob()], name, { type: kept.headers.get('Content-Type') ?? '' })];
    }),
  );
  await caches.delete('incoming');
  return files.flat();
}
