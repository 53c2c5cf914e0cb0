import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { pageErrors, openPage, screenshot, signIn, startBrowser } from './browser';
import { Cluster } from './cluster/cluster';

let browser: Browser;
beforeAll(async () => {
  browser = await startBrowser();
});
afterAll(() => browser.close());

test('the last view is available offline until sign-out', async () => {
  const cluster = new Cluster();
  const { home } = cluster.addPerson('ann', 'Ann Lee');
  home.mkdir(['Trip', 'Tickets'], true);
  home.mkdir(['Never opened'], false);
  await cluster.start();
  const page = await openPage(browser, cluster.address, { serviceWorkers: 'allow' });
  await page.goto('/');
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
  await signIn(page, 'ann');
  await page.getByRole('link', { name: 'Trip' }).click();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await page.reload();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await cluster.stop();
  await page.reload();
  await page.getByRole('row', { name: 'Tickets' }).waitFor();
  await page.getByText('Not connected.').waitFor();
  await screenshot(page, 'offline');
  await page.getByRole('link', { name: 'My files' }).first().click();
  await page.getByRole('row', { name: 'Trip' }).waitFor();
  await cluster.start();
  await page.getByRole('button', { name: /Ann Lee/ }).click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.getByRole('button', { name: 'Sign in' }).waitFor();
  const left = () => page.evaluate(async () => (await (await caches.open('seen')).keys()).length);
  expect(await left()).toBe(0);
  await page.context().close();
  await cluster.stop();
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});
