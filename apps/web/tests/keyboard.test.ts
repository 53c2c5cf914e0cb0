import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { pageErrors, openPage, screenshot, startBrowser } from './browser';
import { Cluster } from './cluster/cluster';

/** The most common tasks, using only the keyboard. */
let browser: Browser;
let cluster: Cluster;
let page: Page;

beforeAll(async () => {
  browser = await startBrowser();
  cluster = new Cluster();
  cluster.addPerson('ann', 'Ann Lee').home.mkdir(['Plans'], false);
  cluster.addPerson('bob', 'Bob');
  await cluster.start();
  page = await openPage(browser, cluster.address);
  // The native file picker is outside the page.
  const file = { name: 'list.txt', mimeType: 'text/plain', buffer: Buffer.from('bread') };
  page.on('filechooser', (chooser) => void chooser.setFiles(file));
});
afterAll(async () => {
  await browser.close();
  await cluster.stop();
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') await screenshot(page, `failed ${task.name.slice(0, 30)}`);
  expect(pageErrors.splice(0)).toEqual([]);
});

const press = async (...keys: string[]) => {
  for (const key of keys) await page.keyboard.press(key);
};

/** Presses Tab until an element with this role and name has the focus. */
async function tabTo(name: RegExp) {
  const seen: string[] = [];
  for (let step = 0; step < 80; step++) {
    const found = await page.evaluate(() => {
      const element = document.activeElement;
      const label = element?.id ? document.querySelector(`label[for="${CSS.escape(element.id)}"]`) : null;
      const role = element?.getAttribute('role') ?? element?.tagName.toLowerCase();
      const text = element?.getAttribute('aria-label') ?? (label ?? element)?.textContent;
      return `${role ?? ''} ${text ?? ''}`;
    });
    if (name.test(found)) return;
    seen.push(found);
    await press('Tab');
  }
  throw new Error(`Tab did not reach ${String(name)}; it reached: ${[...new Set(seen)].join('; ')}`);
}

test('sign in', async () => {
  await page.goto('/');
  await page.locator('input').first().waitFor();
  await tabTo(/^input Name/);
  await page.keyboard.type('ann');
  await tabTo(/^input Password/);
  await page.keyboard.type('secret');
  await press('Enter');
  await page.getByRole('row', { name: 'Plans' }).waitFor();
});

test('upload', async () => {
  await tabTo(/^button Upload/);
  await press('Enter');
  await expect.poll(() => page.evaluate(() => document.activeElement?.textContent)).toBe('Files');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
});

test('share', async () => {
  await tabTo(/^grid Files/);
  await press('Home', 'Enter');
  await page.getByRole('heading', { name: 'Plans' }).waitFor();
  await tabTo(/^button Share this folder/);
  await press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.type('bob');
  await press('Enter');
  await page.getByRole('combobox', { name: 'Access level for bob' }).waitFor();
  await press('Escape');
  await expect.poll(() => page.getByRole('dialog').count()).toBe(0);
});

test('remove and restore', async () => {
  await press('Control+k');
  await page.keyboard.type('my files');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
  await tabTo(/^grid Files/);
  await page.keyboard.type('list');
  await press('Delete');
  await page.getByText('“list.txt” moved to the trash.').waitFor();
  await press('Control+k');
  await page.keyboard.type('trash');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
  await tabTo(/^grid Trash/);
  await press('Home');
  await page.getByRole('toolbar').waitFor();
  await press('Enter');
  await page.getByText('“list.txt” restored.').waitFor();
});
