import { expect, test } from 'vitest';
import { pageErrors, screenshot, signIn } from './support/browser';
import { waitUntilSignedOut } from './support/sign-out';
import { cluster, page, setUpStage, startOwnCluster } from './support/stage';

setUpStage({ serviceWorkers: 'allow' });

test('the last view is available offline until sign-out', async () => {
  const server = await startOwnCluster();
  const { home } = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await home.mkdir('/Trip/Tickets', '/Never opened');
  await page.goto('/');
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  await signIn(page, 'ann');
  await page.getByRole('link', { name: 'Trip' }).click();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await page.reload();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await server.stop();
  await page.reload();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await page.getByText('Not connected.').waitFor();
  await screenshot(page, 'offline');
  await page.getByRole('link', { name: 'My files' }).first().click();
  await page.getByRole('row', { name: 'Trip' }).waitFor();
  await server.start();
  await page.getByRole('button', { name: /Ann Lee/ }).click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.getByRole('button', { name: 'Sign in' }).waitFor();
  await waitUntilSignedOut(page);
  const left = () => page.evaluate(async () => (await (await caches.open('seen')).keys()).length);
  expect(await left()).toBe(0);
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});

async function signInWithWorker() {
  const ann = await cluster.addPerson('ann');
  await ann.home.write('/a.txt', 'content');
  await page.goto('/');
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  await signIn(page, ann.login);
  await page.getByRole('row', { name: 'a.txt' }).waitFor();
  return ann.home;
}

test('signing out has the browser erase its storage, and puts back the settings and the app', async () => {
  await signInWithWorker();
  // The app never deletes this cache, so only the browser can.
  await page.evaluate(async () => {
    localStorage.setItem('cloudsync.shape', 'tiles');
    await caches.open('unknown');
  });
  await page.locator('button.me').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await waitUntilSignedOut(page);
  expect(await page.evaluate(() => caches.has('unknown'))).toBe(false);
  await expect.poll(() => page.evaluate(async () => (await caches.match('/')) !== undefined)).toBe(true);
  await page.reload();
  expect(await page.evaluate(() => localStorage.getItem('cloudsync.shape'))).toBe('tiles');
});

test('after signing out and in again, other tabs respect the locks of this one', async () => {
  await signInWithWorker();
  await page.locator('button.me').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await waitUntilSignedOut(page);
  const { login } = await cluster.addPerson('bob');
  const loaded = page.waitForEvent('load');
  await signIn(page, login);
  await loaded;
  await page.evaluate(() => void navigator.locks.request('mine', () => new Promise(() => undefined)));
  const other = await page.context().newPage();
  await other.goto('/');
  const held = () =>
    other.evaluate(async () => (await navigator.locks.query()).held?.map(({ name }) => name));
  await expect.poll(held).toContain('mine');
});

test('downloads do not pass through the service worker', async () => {
  await signInWithWorker();
  expect((await page.reload())?.fromServiceWorker()).toBe(true);
  const response = await page.goto('/api/v1/content?path=/a.txt');
  expect([response?.status(), response?.fromServiceWorker()]).toEqual([200, false]);
});

test('full storage fails no request', async () => {
  const home = await signInWithWorker();
  const [worker] = page.context().serviceWorkers();
  expect(worker).toBeDefined();
  await worker?.evaluate(async () => {
    await caches.delete('page');
    Cache.prototype.put = () => Promise.reject(new DOMException('full', 'QuotaExceededError'));
  });
  await home.mkdir('/New');
  await page.reload();
  await page.getByRole('row', { name: 'New' }).waitFor();
});
