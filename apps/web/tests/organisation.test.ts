/** An organisation of 200 people, run from browsers alone. Each test is a step, and builds on those before it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { expectAccessible, openPage, PASSWORD, screenshot, signIn } from './support/browser';
import { authenticator } from './support/codes';
import { Mailbox } from './support/mail';
import { browser, cluster, files, page, setUpStory, startOwnCluster } from './support/stage';

const GUEST = 'carol@example.net';
const PEOPLE = [
  'ann;Ann Lee;ann@example.org',
  "o'brien;Síle O'Brien;sile@example.org",
  'jorg;Jörg <b>Müller</b>;jorg@example.org',
  ...Array.from({ length: 197 }, (_, at) => `staff${at};Colleague ${at};staff${at}@example.org`),
];

let mailbox: Mailbox;
/** `page` is the administrator's. Ann will leave, and Síle will succeed her. */
let ann: Page, sile: Page;
let openLink: string, guardedLink: string;

setUpStory();
beforeAll(async () => {
  mailbox = await Mailbox.start();
  writeFileSync(join(files, 'up.toml'), `[web]\naddress = "http://localhost"\n${mailbox.settings}`);
  await startOwnCluster('--config', join(files, 'up.toml'), '--no-search');
});
afterAll(() => mailbox.stop());

const openWindow = (options?: BrowserContextOptions) => openPage(browser, cluster.address, options);
const row = (each: Page, name: string | RegExp) => each.getByRole('row', { name });
const button = (each: Page, name: string) => each.getByRole('button', { name, exact: true });
const text = (each: Page, wanted: string | RegExp) => each.getByText(wanted).first().waitFor();
const section = (name: string) => page.getByRole('region', { name, exact: true });
const tab = (name: string) =>
  page.getByRole('navigation', { name: 'Administration' }).getByRole('link', { name, exact: true }).click();

/** Follows the link in somebody's next mail, whatever the address that the node gives itself. */
async function follow(address: string): Promise<Page> {
  const [each, { link }] = [await openWindow(), await mailbox.next(address)];
  await each.goto(link.pathname + link.hash);
  await each.locator('input[autocomplete=new-password]').fill(PASSWORD);
  await each.keyboard.press('Enter');
  await each.getByRole('navigation', { name: 'Main' }).waitFor();
  return each;
}

async function pick(each: Page, field: string, name: string) {
  await each.getByRole('combobox', { name: field }).fill(name);
  await each.getByRole('option', { name }).click();
}

async function openPerson(name: string) {
  await tab('People');
  await page.getByLabel('Search people').fill(name);
  await text(page, /^1 account$/);
  await page.getByRole('link', { name }).click();
  await page.getByRole('heading', { name }).waitFor();
}

async function createFolder(each: Page, name: string) {
  await button(each, 'New folder').click();
  await each.getByRole('dialog').getByRole('textbox').fill(name);
  await each.keyboard.press('Enter');
  await row(each, name).waitFor();
}

async function openSharing(each: Page, name: string) {
  await each.goto(`/files/${name}`);
  await button(each, 'Share this folder').click();
}

/** Returns the path of the link's page. */
async function createLink(folder: string, password: string): Promise<string> {
  await openSharing(ann, folder);
  await button(ann, 'Create a public link').click();
  await ann.getByLabel(/^Password \((optional|required)\)/).fill(password);
  const created = ann.waitForResponse((each) => each.url().endsWith('/links') && each.ok());
  await button(ann, 'Create public link').click();
  return new URL(((await (await created).json()) as { url: string }).url).pathname;
}

test('the first steps lead to the import of 200 people, who are welcomed by email', async () => {
  await page.goto('/');
  await signIn(page, 'me');
  const done = section('First steps').getByRole('listitem').filter({ hasText: 'Done' }).locator('strong');
  await expect.poll(() => done.allTextContents()).toEqual(['Set up email']);
  await page.getByRole('link', { name: 'Create accounts or import a list' }).click();
  await button(page, 'Import').click();
  // As a spreadsheet saves it on Windows.
  const buffer = Buffer.from(['\ufeffLogin;Name;E-Mail', ...PEOPLE].join('\r\n'));
  await page
    .locator('dialog input[type=file]')
    .setInputFiles({ name: 'staff.csv', mimeType: 'text/csv', buffer });
  await button(page, 'Preview').click();
  await text(page, 'To create and welcome by email: 200 accounts');
  expect(mailbox.unread).toEqual([]);
  await page.getByRole('dialog').getByRole('button', { name: 'Import' }).click();
  await page.getByText('Welcome emails sent: 200.').waitFor({ timeout: 0 });
  await button(page, 'Done').click();
  await text(page, /^201 accounts$/);
  await row(page, 'Jörg <b>Müller</b>').waitFor();
  [ann, sile] = [await follow('ann@example.org'), await follow('sile@example.org')];

  await page.getByRole('link', { name: 'My files' }).click();
  await expect.poll(() => done.allTextContents()).toEqual(['Add people', 'Set up email']);
  await button(page, 'Hide the first steps').click();
  await page.reload();
  await row(page, 'Command line').waitFor();
  expect(await section('First steps').count()).toBe(0);
  await page.getByRole('link', { name: 'Administration' }).click();
  await page.getByLabel('Search people').waitFor();
});

test('a team folder appears in the files of a group, whose name people choose', async () => {
  await tab('Groups');
  await button(page, 'New group').click();
  await page.getByLabel('Name').fill('Sales & Care');
  await page.keyboard.press('Enter');
  await pick(page, 'Add people or groups', 'Síle');
  await button(page, 'Add').click();
  await text(page, '1 member.');
  await button(page, 'Rename').click();
  await page.getByLabel('Name', { exact: true }).fill('Customer Care');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog', { name: 'Group “Customer Care”' }).waitFor();
  await page.keyboard.press('Escape');

  await tab('Team folders');
  await button(page, 'New team folder').click();
  await page.getByLabel('Name', { exact: true }).fill('Customers');
  await pick(page, 'Members', 'Customer Care');
  await pick(page, 'Managers', 'Ann Lee');
  await page.getByLabel('Storage in GB').fill('20');
  await button(page, 'Create team folder').click();
  await text(page, 'of 20 GB');
  expect(await page.getByLabel('Access level for Customer Care').inputValue()).toBe('editor');
  expect(await page.getByLabel('Access level for Ann Lee').inputValue()).toBe('manager');
  await expectAccessible(page);
  await sile.goto('/files');
  await row(sile, 'Customers').dblclick();
  await text(sile, 'This folder is empty');
  await createFolder(sile, 'Offers');

  for (const name of ['Clients', 'Customers']) {
    await button(page, 'Manage').click();
    await page.getByRole('menuitem', { name: 'Rename' }).click();
    await page.getByRole('dialog').getByLabel('Name').fill(name);
    await button(page, 'Rename').click();
    await page.getByRole('heading', { name, exact: true }).waitFor();
    await sile.goto('/files');
    await row(sile, name).waitFor();
  }
  await row(sile, 'Customers').dblclick();
  await row(sile, 'Offers').waitFor();
});

test('a guest is invited, and the administrator sees by whom', async () => {
  await ann.goto('/files');
  for (const name of ['Fair', 'Prices']) await createFolder(ann, name);
  await openSharing(ann, 'Fair');
  await ann.getByLabel('Names').fill(GUEST);
  await ann.keyboard.press('Enter');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
  await ann.getByRole('button', { name: 'Invite' }).click();
  await ann.getByLabel(`Access level for ${GUEST}`).waitFor();
  await follow(GUEST);
  await tab('People');
  await page.getByLabel('Status', { exact: true }).selectOption('Guests');
  await text(page, /^1 account$/);
  await page.getByRole('link', { name: GUEST }).click();
  await text(page, 'invited by ann · guest');
  await section('Can reach').getByText('Can edit · Owner: Ann Lee').waitFor();
});

test('a tighter rule says what it stops, and then stops it', async () => {
  [openLink, guardedLink] = [await createLink('Prices', ''), await createLink('Fair', 'open sesame')];
  await tab('Rules');
  await page.getByLabel('Require a password for links').check();
  await button(page, 'Review and save').click();
  const stopped = page.getByRole('list', { name: 'Links that stop working at once: 1' });
  expect(await stopped.textContent()).toBe('Prices (Ann Lee)');
  const visitor = await openWindow();
  await visitor.goto(openLink);
  await text(visitor, 'Ann Lee shared this with you');
  await button(page, 'Save rules').click();
  await text(page, 'The rules are saved');
  await visitor.reload();
  await text(visitor, 'Link unavailable');
  await openSharing(ann, 'Prices');
  await button(ann, 'Create a public link').click();
  await button(ann, 'Create public link').click();
  await text(ann, 'Your organisation requires a password for public links.');
});

test('a lost phone is signed out, and its owner stays signed in elsewhere', async () => {
  const phone = await openWindow({ userAgent: 'Mozilla/5.0 (iPhone) Safari/604.1' });
  await phone.goto('/files');
  await signIn(phone, 'sile@example.org');
  await row(phone, 'Customers').waitFor();
  await openPerson("Síle O'Brien");
  await section('Groups').getByText('Customer Care').waitFor();
  await screenshot(page, 'person');
  await expectAccessible(page);
  await button(page, 'Sign out “Safari on iPhone”').click();
  await page.getByText('Safari on iPhone').waitFor({ state: 'detached' });
  await phone.reload();
  await phone.getByRole('heading', { name: 'Sign in' }).waitFor();
  await sile.reload();
  await row(sile, 'Offers').waitFor();
});

test('a person leaves: her links end, and a successor gets her files in the same step', async () => {
  await openPerson('Ann Lee');
  await button(page, 'Manage').click();
  await page.getByRole('menuitem', { name: 'Disable' }).click();
  await page.getByRole('list', { name: 'Without a successor' }).getByText('Fair').waitFor();
  await page.getByRole('list', { name: 'stop working' }).getByText('Fair').waitFor();
  await pick(page, 'Successor', 'Síle');
  await expectAccessible(page);
  await button(page, 'Disable and hand over').click();
  await text(page, "“ann” is disabled. Handed over to “Síle O'Brien”");
  await ann.goto('/files');
  await signIn(ann, 'ann');
  await text(ann, 'This account is disabled.');
  await ann.goto(guardedLink);
  await text(ann, 'Link unavailable');
  await sile.goto('/files');
  await row(sile, 'Files of ann').dblclick();
  await row(sile, 'Prices').waitFor();
  await row(sile, 'Fair').waitFor();
});

test('the audit log has all of it, on the page and in its CSV', async () => {
  await tab('Audit');
  for (const [action, words, found] of [
    ['Created an account', 'jorg', /me Created an account jorg/],
    ['Created an account', 'team', /me Created an account .*Customers/],
    ['Created an account', 'carol', /ann Created an account carol@example.net/],
    ['Changed the rules', '', /me Changed the rules .*password/],
    ['Signed out', 'brien', /me Signed out .*brien/],
    ['Disabled an account', '', /me Disabled an account ann/],
    ['Handed over a person’s files', '', /me Handed over a person’s files ann/],
  ] as const) {
    await page.getByLabel('What').selectOption(action);
    await page.getByLabel('Search audit log').fill(words);
    await row(page, found).first().waitFor();
  }
  await page.getByLabel('What').selectOption('Created an account');
  await button(page, 'Load more').waitFor();
  const download = page.waitForEvent('download');
  await button(page, 'Save as CSV').click();
  const csv = readFileSync(await (await download).path(), 'utf8');
  expect(new Set(csv.match(/,account\.create,staff\d+,/g)).size).toBe(197);
  await page.getByLabel('Last day').fill('2020-01-01');
  await text(page, 'No results');
});

test('the last administrator cannot be removed', async () => {
  await tab('Groups');
  await page.getByRole('button', { name: 'full admin access' }).click();
  await page.getByRole('checkbox', { name: 'me' }).check();
  await button(page, 'Remove 1 member').click();
  await page.getByRole('alert').getByText('This would remove the last administrator.').waitFor();
  await page.keyboard.press('Escape');
});

test('a required second factor leaves a member nothing but setting it up', async () => {
  await tab('Rules');
  await page.getByLabel('Require two-factor authentication').check();
  await page.getByLabel('Exempt groups').selectOption('cloudsync-administrators');
  await button(page, 'Review and save').click();
  await page.getByRole('list', { name: 'set up an authenticator' }).getByText('jorg').waitFor();
  await button(page, 'Save rules').click();
  await text(page, 'The rules are saved');
  const laptop = await openWindow();
  await laptop.goto('/files');
  await signIn(laptop, "o'brien");
  await button(laptop, 'Set up an authenticator').waitFor();
  expect(await laptop.getByRole('navigation').count()).toBe(0);
  await expectAccessible(laptop);
  await button(laptop, 'Set up an authenticator').click();
  const secret = await laptop.getByRole('textbox', { name: 'enter this key' }).textContent();
  await laptop.getByLabel('Code', { exact: true }).fill(authenticator(secret ?? '')());
  await laptop.keyboard.press('Enter');
  await laptop.getByRole('textbox', { name: 'Recovery codes' }).waitFor();
  await button(laptop, 'Done').click();
  await row(laptop, 'Customers').waitFor();
});
