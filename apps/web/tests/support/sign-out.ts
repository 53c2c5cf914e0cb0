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
