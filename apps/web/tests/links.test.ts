import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BrowserContextOptions } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { dropPaths, expectAccessible, openPage, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { copyWith, removeLink, shareWith } from './support/sharing';
import { browser, cluster, files, page, reopen, setUpStage } from './support/stage';
import { Tree } from './support/tree';

const GERMAN_PHONE = { locale: 'de-DE', viewport: { width: 390, height: 844 }, hasTouch: true };

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await ann.home.mkdir('/Plans');
  await ann.home.write('/Plans/roof.txt', 'tiles');
  await ann.api.lendTo(page);
});

const button = (name: string, on = page) => on.getByRole('button', { name, exact: true });

async function visit(address: string, options: BrowserContextOptions = {}) {
  const other = await openPage(browser, cluster.address, options);
  await other.goto(address);
  return other;
}

test('a link is copied again and edited, and keeps its address', async () => {
  const link = await ann.home.link('/Plans', 'viewer', { password: 'open sesame', valid_ms: 86_400_000 });
  const [before] = await ann.home.links('/Plans');
  await page.goto('/files/Plans');
  await button('Share this folder').click();
  expect(new URL(await copyWith(button('Copy this public link'))).pathname).toBe(link);
  await button('Edit this link').click();
  await page.getByLabel('Anyone with the link').selectOption('editor');
  await page.getByLabel('Download limit').fill('5');
  await page.getByLabel('Message').fill('The <b>roof</b>\nis next.');
  await screenshot(page, 'link-edit');
  await expectAccessible(page);
  await button('Save').click();
  await page.getByText('0 downloads of 5').waitFor();
  expect(await ann.home.links('/Plans')).toMatchObject([
    { role: 'editor', has_password: true, expires: before?.expires },
  ]);
  await page.keyboard.press('Enter');
  await page.getByLabel('Remove the password').check();
  await page.getByLabel('Expires').selectOption('Never');
  await page.getByLabel('Download limit').fill('');
  await button('Save').click();
  await page.getByText('never expires · 0 downloads').waitFor();
  expect(await ann.home.links('/Plans')).toMatchObject([{ has_password: false, download_limit: null }]);
  const guest = await visit(link);
  await guest.getByRole('row', { name: /roof/ }).waitFor();
  await guest.getByText('Ann Lee shared this with you').waitFor();
  expect(await guest.getByText('is next.').innerText()).toBe('The <b>roof</b>\nis next.');
  await screenshot(guest, 'guest-message');
  await expectAccessible(guest);
});

test('the owner sees and revokes the link of a manager, and sees where each link leads now', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await ann.home.mkdir('/Old', '/Archive');
  await ann.home.link('/Old', 'uploader');
  await ann.home.remove('/Old');
  const ns = await ann.home.share('/Plans', { [bob.login]: 'manager' });
  const link = await new Tree(bob.api, ns).link('/roof.txt', 'viewer');
  await ann.home.move('/Plans/roof.txt', '/Plans/attic.txt');
  await ann.home.move('/Plans', '/Archive/Plans');
  await page.goto('/links');
  const rows = page.locator('.link-row');
  await rows.filter({ hasText: 'Old' }).getByText('In the trash or deleted').waitFor();
  const row = rows.filter({ hasText: 'Created by Bob Ray' });
  await row.getByText('My files / Archive / Plans').waitFor();
  await screenshot(page, 'my-links-places');
  await expectAccessible(page);
  await row.getByRole('link', { name: 'attic.txt' }).click();
  await page.locator('.preview').getByText('tiles').waitFor();
  await page.goBack();
  await removeLink(row.getByRole('button', { name: 'Remove this link' }));
  await row.waitFor({ state: 'detached' });
  await (await visit(link)).getByText('Link unavailable').waitFor();
});

test('the link of a removed manager can only be removed', async () => {
  const bob = await cluster.addPerson('bob');
  await bob.home.mkdir('/Choir');
  const ns = await bob.home.share('/Choir', { [ann.login]: 'manager' });
  await new Tree(ann.api, ns).link('/', 'viewer');
  await bob.api.post('/access', { ns, changes: [{ who: ann.login, role: null }] });
  await page.goto('/links');
  await page.getByText('This link no longer works').waitFor();
  await removeLink(page.locator('.link-row').getByRole('button'));
  await page.getByText('No links yet').waitFor();
});

test('a single file is shared with one person, who signs in to open it', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  const cy = await cluster.addPerson('cy');
  await page.goto('/files/Plans');
  await page.getByRole('row', { name: /roof/ }).click();
  await button('Share').click();
  await shareWith(page, bob.login);
  await page
    .getByRole('list', { name: 'People with access' })
    .getByText('Bob Ray', { exact: true })
    .waitFor();
  await screenshot(page, 'share-file');
  await expectAccessible(page);
  const item = await copyWith(button('Copy link for people with access'));
  const [link] = await ann.home.links('/Plans/roof.txt');

  const other = await visit(link?.url ?? '');
  await other.getByText('Sign in to open the file').waitFor();
  await signIn(other, cy.login);
  await other.getByText('Shared with somebody else').waitFor();
  await button('Sign in with another account', other).click();
  await signIn(other, bob.login);
  await other.getByText('tiles').waitFor();
  await screenshot(other, 'file-for-person');
  await expectAccessible(other);
  await other.goto(item);
  await other.getByText('tiles').waitFor();
  await button('Shared with me', other).click();
  await other.getByRole('link', { name: /roof.txt.*Ann Lee/ }).click();
  const download = other.waitForEvent('download');
  await button('Download this file', other).click();
  expect(readFileSync(await (await download).path(), 'utf8')).toBe('tiles');

  await button('Remove Bob Ray').click();
  await button('Remove Bob Ray').waitFor({ state: 'detached' });
  await other.reload();
  await other.getByText('Link unavailable').waitFor();
});

test('the recipient of a file leaves it', async () => {
  const bob = await cluster.addPerson('bob');
  await bob.home.write('/song.txt', 'la');
  await bob.home.link('/song.txt', 'viewer', { with: ann.login });
  await page.goto('/shared');
  await button('Leave song.txt').click();
  await button('Leave').click();
  await page.getByText('Nothing yet').waitFor();
  expect(await bob.home.links('/song.txt')).toEqual([]);
});

test('a file request shows its message, names the sender in each file, and asks about no name', async () => {
  await page.goto('/files/Plans');
  await button('Share this folder').click();
  await button('Request files').click();
  await page.getByLabel('Message').fill('Your quotes, by Friday.');
  await button('Create public link').click();
  const guest = await visit(await page.getByLabel('New public link').inputValue());
  await screenshot(page, 'request-made');
  await guest.getByText('Ann Lee asks you for files').waitFor();
  await guest.getByText('Your quotes, by Friday.').waitFor();
  expect(await guest.getByRole('heading', { level: 1 }).textContent()).toBe('Plans');
  await screenshot(guest, 'request');
  await expectAccessible(guest);
  const quote = join(files, 'quote.txt');
  writeFileSync(quote, 'first');
  await dropPaths(guest, [quote]);
  await guest.getByText('Enter your name to start the upload.').waitFor();
  await guest.keyboard.type('Carol / Diaz');
  await guest.keyboard.press('Enter');
  await guest.getByText('1 file uploaded').waitFor();
  await button('Close', guest).click();
  writeFileSync(quote, 'second');
  await dropPaths(guest, [quote]);
  await guest.getByText('1 file uploaded').waitFor();
  const names = (await ann.home.names('/Plans')).filter((name) => name.startsWith('Carol Diaz - quote'));
  const texts = await Promise.all(names.map((name) => ann.home.text(`/Plans/${name}`)));
  expect(texts.sort()).toEqual(['first', 'second']);
  expect(await ann.home.text('/Plans/Carol Diaz - quote.txt')).toBe('first');
});

test('a member who can only add files is not told that a name exists', async () => {
  const bob = await cluster.addPerson('bob');
  const ns = await ann.home.share('/Plans', { [bob.login]: 'uploader' });
  await bob.api.lendTo(page);
  await page.goto(`/shared/${ns}`);
  await page.getByText('You can add files here').waitFor();
  const file = { name: 'roof.txt', mimeType: 'text/plain', buffer: Buffer.from('thatch') };
  await page.getByLabel('Files to upload').setInputFiles(file);
  await page.getByText('1 file uploaded').waitFor();
  expect(await ann.home.names('/Plans')).toHaveLength(2);
  expect(await ann.home.text('/Plans/roof.txt')).toBe('tiles');
});

test('a used-up link says so for a large file too', async () => {
  await ann.home.write('/film.zip', Buffer.alloc(33_000_000));
  const guest = await visit(await ann.home.link('/film.zip', 'viewer', { download_limit: 1 }));
  const download = guest.waitForEvent('download');
  await button('Download', guest).click();
  expect(await (await download).failure()).toBeNull();
  await button('Download', guest).click();
  await guest.getByText('This link has reached its download limit.').waitFor();
  await guest.reload();
  await guest.getByText('No downloads are left. Ask Ann Lee for more.').waitFor();
  await screenshot(guest, 'guest-used-up');
});

test('links and guest pages fit a phone in German', async () => {
  const message = 'Bitte schickt mir eure Angebote bis Freitag.';
  const request = await ann.home.link('/Plans', 'uploader', { message });
  const file = await ann.home.link('/Plans/roof.txt', 'viewer', { message });
  await reopen(GERMAN_PHONE);
  await ann.api.lendTo(page);
  for (const [name, address, text] of [
    ['request', request, 'Ann Lee bittet dich um Dateien'],
    ['file', file, 'tiles'],
    ['links', '/links', 'Meine Dateien / Plans'],
  ] as const) {
    await page.goto(address);
    await page.getByText(text).waitFor();
    await screenshot(page, `german-phone-${name}`);
    expect(await page.getByRole('main').evaluate((main) => main.scrollWidth)).toBeLessThanOrEqual(390);
  }
  await button('Diesen Link bearbeiten').first().click();
  await page.getByLabel('Nachricht').waitFor();
  await screenshot(page, 'german-phone-link-edit');
  expect(await page.getByRole('dialog').evaluate((shown) => shown.scrollWidth - shown.clientWidth)).toBe(0);
});

test('a page that is open stops showing a folder when its owner deletes it', async () => {
  const guest = await visit(await ann.home.link('/Plans', 'viewer'));
  await guest.getByRole('row', { name: /roof/ }).waitFor();
  await ann.home.remove('/Plans');
  await guest.getByRole('alert').waitFor();
  expect(await guest.getByRole('row', { name: /roof/ }).count()).toBe(0);
});
