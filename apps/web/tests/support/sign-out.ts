import type { Page } from 'playwright-core';
import type { Api } from './api';
import type { LiveLine } from './live';
import { interceptNext } from './routes';

/**
 * Has another device sign the page out while its next matching request is on the way. Live updates are muted,
 * so that the page learns of it from the server's refusal.
 */
export function signOutDuringNext(page: Page, line: RegExp, live: LiveLine, otherDevice: Api) {
  return interceptNext(page, line, async (route) => {
    live.mute();
    await otherDevice.send('DELETE', '/devices');
    await route.continue();
  });
}

/** A request that is refused meanwhile shows the same form and title in a dialog, before signing out has finished. */
export async function waitUntilSignedOut(page: Page) {
  await page.waitForFunction(
    () => document.title.startsWith('Sign in') && document.querySelector('.gate-cover') === null,
  );
}

/** What the app has in its private storage. It must have started. */
export function privateValues(page: Page): Promise<Record<string, string>> {
  return page.evaluate(async () => {
    const resultOf = <T>(request: IDBRequest<T>) =>
      new Promise<T>((done) => (request.onsuccess = () => done(request.result)));
    const database = await resultOf(indexedDB.open('cloudsync.private'));
    const store = database.transaction('values').objectStore('values');
    const [keys, values] = await Promise.all([resultOf(store.getAllKeys()), resultOf(store.getAll())]);
    database.close();
    return Object.fromEntries(keys.map((key, index) => [key as string, values[index] as string]));
  });
}
