/** A team's day, in four browsers behind nginx. Each test is a step, and builds on those before it. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { openPage, screenshot, signIn } from './support/browser';
import { Mailbox } from './support/mail';
import { Nginx } from './support/nginx';
import { removeLink } from './support/sharing';
import { browser, cluster, files, setUpStory, startOwnCluster } from './support/stage';

const CAROL = 'carol@example.org';
/** More than nginx accepts by default. */
const FILM = randomBytes(3_000_000);

let mailbox: Mailbox;
let nginx: Nginx;
/** The owner, a colleague, a freelancer who has no account yet, and somebody who never gets one. */
let ann: Page, bob: Page, carol: Page, guest: Page;
let requestLink: string;
let offerLink: string;

setUpStory();
beforeAll(async () => {
  [mailbox, nginx] = await Promise.all([Mailbox.start(), Nginx.prepare()]);
  writeFileSync(join(files, 'up.toml'), nginx.settings + mailbox.settings);
  await startOwnCluster('--config', join(files, 'up.toml'));
  await nginx.start(cluster);
  await cluster.addPerson('ann', { name: 'Ann Lee', email: 'ann@example.org' });
  await cluster.addPerson('bob', { name: 'Bob Marsh', email: 'bob@example.org' });
  const open = () => openPage(browser, nginx.address, { ignoreHTTPSErrors: true });
  [ann, bob, carol, guest] = await Promise.all([open(), open(), open(), open()]);
});
afterAll(async () => {
  mailbox.stop();
  await nginx.remove();
});

const row = (page: Page, name: string | RegExp) => page.getByRole('row', { name });
const button = (page: Page, name: string) => page.getByRole('button', { name, exact: true });
const link = (page: Page, name: string) => page.getByRole('main').getByRole('link', { name });
const text = (page: Page, wanted: string) => page.getByText(wanted).first().waitFor();

async function choose(page: Page, name: string, action: string) {
  await row(page, name).click({ button: 'right' });
  await page.getByRole('menuitem', { name: action }).click();
}

async function closeDialog(page: Page) {
  await page.getByRole('dialog').getByRole('button', { name: 'Close', exact: true }).click();
}

async function createFolder(page: Page, name: string) {
  await button(page, 'New folder').click();
  await page.getByRole('dialog').getByRole('textbox').fill(name);
  await page.keyboard.press('Enter');
  await row(page, name).waitFor();
}

async function upload(page: Page, name: string, content: Buffer | string) {
  const file = { name, mimeType: 'application/octet-stream', buffer: Buffer.from(content) };
  await page.getByLabel('Files to upload').setInputFiles(file);
  await text(page, '1 file uploaded');
  await button(page, 'Close').click();
}

async function shareWithBob() {
  await ann.getByLabel('Names').fill('Mar');
  await ann.getByRole('option', { name: 'Bob Marsh' }).click();
  await ann.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
  await button(ann, 'Remove Bob Marsh').waitFor();
}

async function finishLink(): Promise<string> {
  await button(ann, 'Create public link').click();
  const address = await ann.getByLabel('New public link').inputValue();
  await closeDialog(ann);
  expect(address).toContain(`${nginx.address}/s/`);
  return address;
}

async function download(page: Page, start: () => Promise<void>): Promise<string> {
  const [started] = await Promise.all([page.waitForEvent('download'), start()]);
  return started.path();
}

async function readOffer(): Promise<string> {
  await guest.goto(offerLink);
  return readFileSync(await download(guest, () => button(guest, 'Download').click()), 'utf8');
}

test('Ann sets up a project, and shares its drafts and its results with Bob', async () => {
  await ann.goto('/');
  await signIn(ann, 'ann');
  await createFolder(ann, 'Launch');
  await link(ann, 'Launch').click();
  await upload(ann, 'brief.txt', 'A film about the harbour');
  for (const name of ['Drafts', 'Final', 'Inbox']) await createFolder(ann, name);
  for (const name of ['Drafts', 'Final']) {
    await choose(ann, name, 'Share');
    await shareWithBob();
    await closeDialog(ann);
  }
  await bob.goto('/shared');
  await signIn(bob, 'bob');
  await link(bob, 'Final').waitFor();
  await link(bob, 'Drafts').click();
  await upload(bob, 'offer.txt', 'Price: 100');
});

test('Carol is invited by mail, and finds the drafts', async () => {
  await choose(ann, 'Drafts', 'Share');
  await ann.getByLabel('Names').fill(CAROL);
  await ann.keyboard.press('Enter');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
  await button(ann, 'Invite').click();
  await text(ann, `An invitation is on its way to ${CAROL}.`);
  await text(ann, 'Invited by Ann Lee, pending');
  await closeDialog(ann);
  await carol.goto((await mailbox.next(CAROL)).link.href);
  await carol.getByRole('heading', { name: 'Ann Lee invited you' }).waitFor();
  expect(await carol.getByRole('listitem').allTextContents()).toEqual(['Drafts']);
  await carol.getByLabel('New password').fill('carol likes long words');
  await carol.getByLabel('Your name').fill('Carol Diaz');
  await carol.keyboard.press('Enter');
  await link(carol, 'Drafts').click();
  await row(carol, 'offer.txt').waitFor();
});

test('a guest answers a request for files, and Ann sees them arrive', async () => {
  await choose(ann, 'Inbox', 'Share');
  await button(ann, 'Request files').click();
  await ann.getByLabel('Message').fill('The footage, please');
  requestLink = await finishLink();
  await guest.goto(requestLink);
  await text(guest, 'Ann Lee asks you for files');
  await text(guest, 'The footage, please');
  await guest.getByLabel('Your name').fill('Dan');
  await upload(guest, 'harbour.mov', FILM);
  await row(ann, 'Inbox 3 MB').waitFor();
  await screenshot(ann, 'team-project');
});

test('Carol edits the offer, and the link to it shows her text', async () => {
  await link(ann, 'Drafts').click();
  await choose(ann, 'offer.txt', 'Share');
  await button(ann, 'Create a public link').click();
  offerLink = await finishLink();
  await link(carol, 'offer.txt').click();
  await carol.getByRole('textbox', { name: /offer/ }).press('Control+End');
  await carol.keyboard.type('0');
  await carol.getByText('Saved', { exact: true }).waitFor();
  await button(carol, 'Back to folder').click();
  await row(bob, 'offer.txt 11 B').waitFor();
  expect(await readOffer()).toBe('Price: 1000');
});

test('the offer moves to the other shared folder, with its versions and its link', async () => {
  await choose(ann, 'offer.txt', 'Move');
  const dialog = ann.getByRole('dialog');
  for (const name of ['Launch', 'Final', 'Move here']) await dialog.getByRole('button', { name }).click();
  await text(ann, '“offer.txt” moved to “Final”.');
  await text(carol, 'This folder is empty');
  await bob.goto('/shared');
  await link(bob, 'Final').click();
  await choose(bob, 'offer.txt', 'Versions');
  const versions = bob.getByRole('list', { name: 'Versions' }).getByRole('listitem');
  await expect
    .poll(() => versions.allTextContents())
    .toEqual([expect.stringContaining('Carol Diaz · 11 B'), expect.stringContaining('Bob Marsh · 10 B')]);
  await screenshot(bob, 'team-versions');
  await closeDialog(bob);
  expect(await readOffer()).toBe('Price: 1000');
});

test('deleting the offer stops its link, and restoring brings both back', async () => {
  await ann.goto('/files/Launch/Final');
  await choose(ann, 'offer.txt', 'Delete');
  await text(ann, 'links will stop working');
  await ann.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await text(bob, 'This folder is empty');
  await guest.goto(offerLink);
  await text(guest, 'Link unavailable');
  await ann.getByRole('link', { name: 'Trash' }).click();
  await row(ann, 'offer.txt').click();
  await ann.getByRole('toolbar').getByRole('button', { name: 'Restore', exact: true }).click();
  await row(bob, 'offer.txt').waitFor();
  expect(await readOffer()).toBe('Price: 1000');
});

test("Ann's archive of the project has every file, whoever added it and wherever", async () => {
  await upload(carol, 'script.txt', 'Gulls, then boats');
  await ann.getByRole('link', { name: 'My files' }).last().click();
  const archive = await download(ann, () => choose(ann, 'Launch', 'Download'));
  const unpacked = join(files, 'unpacked');
  execFileSync('python3', ['-m', 'zipfile', '--extract', archive, unpacked]);
  const describe = (content: Buffer) => (content.equals(FILM) ? 'the film' : content.toString());
  const found = readdirSync(unpacked, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [relative(unpacked, path), describe(readFileSync(path))]);
  expect(Object.fromEntries(found)).toEqual({
    'Launch/brief.txt': 'A film about the harbour',
    'Launch/Drafts/script.txt': 'Gulls, then boats',
    'Launch/Final/offer.txt': 'Price: 1000',
    'Launch/Inbox/Dan - harbour.mov': 'the film',
  });
});

test('in the evening Ann revokes Carol and both links, and Bob keeps his access', async () => {
  await link(ann, 'Launch').click();
  await choose(ann, 'Drafts', 'Share');
  await button(ann, 'Remove Carol Diaz').click();
  await carol.getByRole('alert').waitFor();
  expect(await row(carol, 'script.txt').count()).toBe(0);
  await closeDialog(ann);
  await ann.getByRole('link', { name: 'My links' }).click();
  for (const count of [2, 1]) {
    await expect.poll(() => button(ann, 'Remove this link').count()).toBe(count);
    await removeLink(button(ann, 'Remove this link').first());
  }
  await expect.poll(() => button(ann, 'Remove this link').count()).toBe(0);
  for (const address of [offerLink, requestLink]) {
    await guest.goto(address);
    await guest.getByText(/has expired/).waitFor();
  }
  await bob.goto('/shared');
  await link(bob, 'Drafts').click();
  await row(bob, 'script.txt').waitFor();
});
