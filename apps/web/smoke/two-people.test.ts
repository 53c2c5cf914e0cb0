import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, expect, test } from 'vitest';
import { Api } from '../tests/support/api';
import { waitForHits } from '../tests/support/background';
import { dropPaths, openPage, screenshot, signIn } from '../tests/support/browser';
import { png } from '../tests/support/samples';
import { removeLink, shareWith } from '../tests/support/sharing';
import { browser, cluster, files, page, setUpStory } from '../tests/support/stage';

/** A story with two new users and a link guest. The gate runs it. */
type Account = { login: string; password: string };

let accounts: Record<'ann' | 'bob', Account>;
let ann: Page;
let bob: Page;
let guest: Page;
let link = '';

setUpStory();
beforeAll(async () => {
  accounts = {
    ann: await cluster.addAccount('ann', { name: 'Ann Lee' }),
    bob: await cluster.addAccount('bob'),
  };
  ann = page;
  bob = await openPage(browser, cluster.address);
  guest = await openPage(browser, cluster.address);
});

const row = (page: Page, name: string | RegExp) => page.getByRole('row', { name });

/** Signs in for the first time, and chooses a password. */
async function begin(page: Page, { login, password }: Account, view: string) {
  await page.goto(view);
  await signIn(page, login, password);
  await page.getByLabel('New password').fill(`${login} likes long words`);
  await page.keyboard.press('Enter');
  await page.getByRole('navigation', { name: 'Main' }).waitFor();
}

test('Ann signs in with her initial password and changes it', async () => {
  await begin(ann, accounts.ann, '/');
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
  await ann.getByText('201 files uploaded').waitFor({ timeout: 120_000 });
  await ann.getByRole('button', { name: 'Close' }).click();
  await ann.getByRole('link', { name: 'trip' }).click();
  await row(ann, 'nothing yet').waitFor();
  await ann.getByText('6 folders', { exact: true }).waitFor();
  await ann.getByRole('button', { name: 'More folder options' }).click();
  await ann.getByRole('menuitem', { name: 'Details' }).click();
  await ann.getByText('11 folders · 200 files').waitFor();
  await ann.keyboard.press('Escape');
  await ann.getByRole('link', { name: 'day 2' }).click();
  await ann.getByRole('link', { name: 'photos', exact: true }).click();
  await row(ann, /^102.txt/).waitFor();
  expect(await ann.getByRole('grid').getAttribute('aria-rowcount')).toBe('21');
  await ann.goto('/files/trip');
});

test('she shares it with Bob, who sees it appear', async () => {
  await begin(bob, accounts.bob, '/shared');
  await bob.getByText('Nothing yet').waitFor();
  await ann.getByRole('button', { name: 'Share' }).click();
  await shareWith(ann, accounts.bob.login);
  await ann.getByRole('combobox', { name: `Access level for ${accounts.bob.login}` }).waitFor();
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
  await waitForHits(await Api.of(bob), 'sunset', 2);
  await bob.getByRole('link', { name: 'Search' }).click();
  await bob.getByRole('searchbox').fill('sunset');
  const found = async () => (await bob.locator('.hit-name').allTextContents()).sort();
  await expect.poll(found).toEqual(['diary.txt', 'sunset.png']);
  expect(await bob.locator('.hit mark').allTextContents()).toEqual(['sunset']);
  await bob.locator('.hit img[src^="blob:"]').waitFor();
  await screenshot(bob, 'smoke search');
  await bob.getByRole('link', { name: 'Shared by Ann Lee' }).first().click();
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
  const email = `${cluster.unique('carol')}@example.org`;
  const carol = await openPage(browser, cluster.address);
  await ann.getByRole('button', { name: 'Clear selection' }).click();
  await ann.getByRole('button', { name: 'Share this folder' }).click();
  await shareWith(ann, email);
  await ann.getByRole('button', { name: 'Invite' }).click();
  const invitation = await ann.getByLabel(`Send this to ${email}`).inputValue();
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
  await ann.getByRole('button', { name: 'Create a public link' }).click();
  await ann.getByLabel('Password (optional)').fill('open sesame');
  await ann.getByRole('button', { name: 'Create public link' }).click();
  link = await ann.getByLabel('New public link').inputValue();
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
  await removeLink(ann.getByRole('button', { name: 'Remove this link' }));
  await expect.poll(() => ann.getByRole('button', { name: 'Remove this link' }).count()).toBe(0);
  await guest.getByText(/has (ended|expired)/i).waitFor();
  await ann.getByRole('button', { name: `Remove ${accounts.bob.login}` }).click();
  await bob.getByRole('alert').waitFor();
  expect(await row(bob, 'day 1').count()).toBe(0);
  // Bob's selection must be cleared too.
  expect(await bob.getByRole('button', { name: 'Delete' }).count()).toBe(0);
  await bob
    .getByRole('link', { name: /^Shared/ })
    .first()
    .click();
  await bob.getByText('Nothing yet').waitFor();
});
