import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { pageErrors, dropPaths, openPage, screenshot, signIn, startBrowser } from '../tests/browser';
import { Cluster } from '../tests/cluster/cluster';
import { png } from '../tests/cluster/samples';

/**
 * A sequential scenario with two users and a link guest on an empty cluster. `tests/e2e/test_web_app.py` runs it
 * against a real cluster; the in-memory fake must pass the same steps.
 */
let browser: Browser;
let cluster: Cluster | undefined;
let address = process.env['CLOUDSYNC_WEB_URL'] ?? '';
let files: string;
let ann: Page;
let bob: Page;
let guest: Page;
let link = '';

beforeAll(async () => {
  if (address === '') {
    cluster = new Cluster();
    cluster.addPerson('ann', 'Ann Lee', { password: 'first-ann', isTemporary: true });
    cluster.addPerson('bob', '', { password: 'first-bob', isTemporary: true });
    await cluster.start();
    address = cluster.address;
  }
  files = mkdtempSync(join(tmpdir(), 'cloudsync-web-'));
  browser = await startBrowser();
  [ann, bob, guest] = await Promise.all([
    openPage(browser, address),
    openPage(browser, address),
    openPage(browser, address),
  ]);
});
afterAll(async () => {
  await browser.close();
  await cluster?.stop();
  rmSync(files, { recursive: true });
});
afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') {
    for (const [name, page] of Object.entries({ ann, bob, guest }))
      await screenshot(page, `smoke ${name} ${task.name.slice(0, 20)}`);
  }
  expect(pageErrors.splice(0)).toEqual([]);
});

const row = (page: Page, name: string | RegExp) => page.getByRole('row', { name });

/** Signs in for the first time, and chooses a password. */
async function begin(page: Page, login: string, view: string) {
  await page.goto(view);
  await signIn(page, login, process.env[`${login.toUpperCase()}_PASSWORD`] ?? `first-${login}`);
  await page.getByLabel('New password').fill(`${login} likes long words`);
  await page.keyboard.press('Enter');
  await page.getByRole('navigation', { name: 'Main' }).waitFor();
}

test('Ann signs in with her initial password and changes it', async () => {
  await begin(ann, 'ann', '/');
  await ann.getByText('This folder is empty').waitFor();
});

test('she drops a tree of 200 files, which keeps its structure', async () => {
  const trip = join(files, 'trip');
  for (let number = 0; number < 200; number++) {
    const folder = join(trip, `day ${number % 5}`, number % 2 === 0 ? 'photos' : '');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, `${number}.txt`), `file ${number}`);
  }
  mkdirSync(join(trip, 'nothing yet'));
  await dropPaths(ann, [trip]);
  await ann.getByText('201 files uploaded').waitFor({ timeout: 55_000 });
  await ann.getByRole('button', { name: 'Close' }).click();
  await ann.getByRole('link', { name: 'trip' }).click();
  await row(ann, 'nothing yet').waitFor();
  await ann.getByText('11 folders · 200 files').waitFor();
  await ann.getByRole('link', { name: 'day 2' }).click();
  await ann.getByRole('link', { name: 'photos' }).click();
  await row(ann, /^102.txt/).waitFor();
  expect(await ann.getByRole('grid').getAttribute('aria-rowcount')).toBe('21');
  await ann.goto('/files/trip');
});

test('she shares it with Bob, who sees it appear', async () => {
  await begin(bob, 'bob', '/shared');
  await bob.getByText('Nothing yet').waitFor();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByLabel('Names').fill('bob');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await ann.getByRole('combobox', { name: 'Access level for bob' }).waitFor();
  await ann.keyboard.press('Escape');
  await bob.getByRole('link', { name: /trip/ }).click();
  await row(bob, 'day 1').waitFor();
});

test('each sees the changes of the other without reloading', async () => {
  await ann.getByRole('button', { name: 'New folder' }).click();
  await ann.getByRole('textbox', { name: 'Name' }).fill('from Ann');
  await ann.keyboard.press('Enter');
  await row(bob, 'from Ann').waitFor();
  const text = { name: 'from Bob.txt', mimeType: 'text/plain', buffer: Buffer.from('hello Ann') };
  await bob.getByLabel('Files to upload').setInputFiles(text);
  await row(ann, /from Bob.txt/).waitFor();
});

test('Bob finds text and a picture that Ann has shared', async () => {
  await ann.getByLabel('Files to upload').setInputFiles([
    {
      name: 'diary.txt',
      mimeType: 'text/plain',
      buffer: Buffer.from('We watched the sunset from the pier.'),
    },
    { name: 'sunset.png', mimeType: 'image/png', buffer: png(1200, 800) },
  ]);
  await ann.getByText('2 files uploaded').waitFor();
  await ann.getByRole('button', { name: 'Close' }).click();
  await row(ann, 'sunset.png').locator('img[src^="blob:"]').waitFor();
  await bob.getByRole('link', { name: 'Search' }).click();
  await bob.getByRole('searchbox').fill('sunset');
  // The files are indexed in the background, so repeat the search until both are found.
  const found = async () => {
    await bob.getByText(/^\d+ results?$/).waitFor();
    const names = await bob.locator('.hit-name').allTextContents();
    if (names.length < 2) await bob.reload();
    return names.sort();
  };
  await expect.poll(found, { timeout: 30_000, interval: 500 }).toEqual(['diary.txt', 'sunset.png']);
  expect(await bob.locator('.hit mark').allTextContents()).toEqual(['sunset']);
  await bob.locator('.hit img[src^="blob:"]').waitFor();
  await screenshot(bob, 'smoke search');
  await bob.getByRole('link', { name: 'Shared by ann' }).first().click();
  await row(bob, 'diary.txt').waitFor();
});

test('a new version replaces the old one, which can be restored', async () => {
  const text = { name: 'from Bob.txt', mimeType: 'text/plain', buffer: Buffer.from('hello again, Ann') };
  await ann.getByLabel('Files to upload').setInputFiles(text);
  await ann.getByRole('button', { name: 'Replace' }).click();
  await ann.getByText('1 file uploaded').waitFor();
  await row(bob, /from Bob.txt.*16 B/).click({ button: 'right' });
  await bob.getByRole('menuitem', { name: 'Versions' }).click();
  await bob.getByRole('button', { name: 'Restore' }).click();
  await row(ann, /from Bob.txt.*9 B/).waitFor();
  await bob.keyboard.press('Escape');
});

test('any member can restore files deleted in a shared folder', async () => {
  for (const page of [ann, bob]) {
    await row(page, 'from Ann').click();
    await page.keyboard.press('Delete');
    await page.getByText('“from Ann” moved to the trash.').waitFor();
    await page.getByRole('button', { name: 'Undo' }).click();
    await row(page, 'from Ann').waitFor();
  }
});

test('a new user signs up by invitation and finds the folder', async () => {
  const carol = await openPage(browser, address);
  await ann.getByRole('button', { name: 'Share this folder' }).click();
  await ann.getByLabel('Names').fill('carol@example.org');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await ann.getByRole('button', { name: 'Invite' }).click();
  const invitation = await ann.getByLabel('Send this to carol@example.org').inputValue();
  await ann.keyboard.press('Escape');
  await carol.goto(invitation.slice(invitation.indexOf('/join')));
  await carol.getByLabel('New password').fill('carol likes long words');
  await carol.keyboard.press('Enter');
  await carol.getByRole('link', { name: /trip/ }).click();
  await row(carol, 'day 1').waitFor();
  await carol.close();
});

test('a link with a password opens in a private window', async () => {
  await ann.getByRole('button', { name: 'Share this folder' }).click();
  await ann.getByRole('button', { name: 'Create a link' }).click();
  await ann.getByLabel('Password (optional)').fill('open sesame');
  await ann.getByRole('button', { name: 'Create link' }).click();
  link = await ann.getByLabel('New link').inputValue();
  await guest.goto(new URL(link).pathname);
  const password = guest.getByRole('textbox', { name: 'Password' });
  await password.fill('wrong');
  await guest.keyboard.press('Enter');
  await guest.getByRole('alert').waitFor();
  await password.fill('open sesame');
  await guest.keyboard.press('Enter');
  await row(guest, 'sunset.png').locator('img[src^="blob:"]').waitFor();
  await row(guest, /from Bob.txt/).click();
  const download = guest.waitForEvent('download');
  await guest.getByRole('toolbar').getByRole('button', { name: 'Download' }).click();
  expect(readFileSync(await (await download).path(), 'utf8')).toBe('hello Ann');
});

test('revoked access ends at once', async () => {
  await ann.getByRole('button', { name: 'Remove this link' }).click();
  await expect.poll(() => ann.getByRole('button', { name: 'Remove this link' }).count()).toBe(0);
  await guest.getByText(/has (ended|expired)/i).waitFor();
  await ann.getByRole('button', { name: 'Remove bob' }).click();
  await bob.getByRole('alert').waitFor();
  expect(await row(bob, 'day 1').count()).toBe(0);
  // Bob's selection must be cleared too.
  expect(await bob.getByRole('button', { name: 'Delete' }).count()).toBe(0);
  await bob.getByRole('link', { name: 'Shared', exact: true }).first().click();
  await bob.getByText('Nothing yet').waitFor();
});
