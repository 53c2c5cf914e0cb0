import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { copyWith } from './support/sharing';
import { browser, cluster, page, setUpStage } from './support/stage';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await ann.home.mkdir('/Plans/Garden');
  await ann.home.write('/Plans/roof.txt', 'tiles');
  await ann.api.lendTo(page);
});

const row = (name: string, on = page) => on.getByRole('row', { name });
const marks = (list: string, on = page) => on.getByRole('list', { name: list }).getByRole('link');
const pathOf = (on: Page) => new URL(on.url()).pathname;

async function addressBarOf(address: string): Promise<string> {
  await page.goto(address);
  await page.waitForURL(/\?id=/);
  return page.url();
}

async function visit(address: string, { login }: Person) {
  const other = await openPage(browser, cluster.address);
  await other.goto(address);
  await signIn(other, login);
  return other;
}

test("the owner's address bar leads a member to the same folder, not to their own of that name", async () => {
  const bob = await cluster.addPerson('bob');
  await bob.home.mkdir('/Plans/Private');
  const address = await addressBarOf('/files/Plans');
  const ns = await ann.home.share('/Plans', { [bob.login]: 'viewer' });
  const other = await visit(address, bob);
  await row('roof.txt', other).waitFor();
  expect(pathOf(other)).toBe(`/shared/${ns}`);
});

test('a bookmark survives a rename, and falls back on its path once the item is gone', async () => {
  const address = await addressBarOf('/look/files/Plans/roof.txt');
  await ann.home.move('/Plans/roof.txt', '/Plans/Garden/shed.txt');
  await ann.home.write('/Plans/roof.txt', 'thatch');
  await page.goto(address);
  await page.getByRole('dialog', { name: 'shed.txt' }).getByText('tiles').waitFor();
  await ann.home.remove('/Plans/Garden/shed.txt');
  await page.goto(address);
  await page.getByRole('dialog', { name: 'roof.txt' }).getByText('thatch').waitFor();
  await page.locator('.preview').getByText('This is another of the same name.').waitFor();
});

test('the id adds no step to the history', async () => {
  await page.goto('/files');
  await page.getByRole('link', { name: 'Plans' }).click();
  await page.waitForURL(/Plans\?id=/);
  await page.goBack();
  await row('Plans').waitFor();
  await page.goForward();
  await row('roof.txt').waitFor();
});

test('the link for people with access opens for them after a rename, and for no one else', async () => {
  const [bob, cy] = [await cluster.addPerson('bob'), await cluster.addPerson('cy')];
  await ann.home.share('/Plans', { [bob.login]: 'viewer' });
  await page.goto('/files/Plans');
  await row('roof.txt').click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Details' }).click();
  const address = await copyWith(page.getByRole('button', { name: 'Copy link for people with access' }));
  expect(new URL(address).pathname).toBe(`/item/${(await ann.home.entry('/Plans/roof.txt')).id}`);
  await ann.home.move('/Plans/roof.txt', '/Plans/attic.txt');
  await (await visit(address, bob)).getByRole('dialog', { name: 'attic.txt' }).getByText('tiles').waitFor();
  const stranger = await visit(address, cy);
  await stranger.getByText('has not been shared with you').waitFor();
  await screenshot(stranger, 'item-unavailable');
  await expectAccessible(stranger);
});

test('favourites and recent items follow a rename, and reach another browser', async () => {
  await ann.home.link('/Plans/Garden', 'viewer');
  await page.goto('/files/Plans');
  for (const name of ['roof.txt', 'Garden']) {
    await row(name).click({ button: 'right' });
    await page.getByRole('menuitem', { name: 'Favourite' }).click();
  }
  await page.getByRole('link', { name: 'Favourites' }).click();
  await expect.poll(() => marks('Favourites').count()).toBe(2);
  await ann.home.move('/Plans/roof.txt', '/Plans/attic.txt');
  await ann.home.move('/Plans', '/House');
  const other = await visit('/recent', ann);
  await marks('Recent', other).filter({ hasText: 'House' }).waitFor();
  await other.getByRole('link', { name: 'Favourites' }).click();
  const attic = other.getByRole('link', { name: 'attic.txt My files / House' });
  await attic.locator('.file-text').waitFor();
  await screenshot(other, 'favourites-moved');
  await attic.click();
  await other.locator('.preview').getByText('tiles').waitFor();
  await other.keyboard.press('Escape');
  await other.waitForURL('/favourites');
  await other.goto('/files/House');
  await row('Garden', other).click({ button: 'right' });
  await other.getByRole('menuitem', { name: 'Unfavourite' }).click();
  await other.getByRole('link', { name: 'Favourites' }).click();
  await expect.poll(() => marks('Favourites', other).count()).toBe(1);
});

test('an item is removed from the recent ones', async () => {
  await addressBarOf('/files/Plans');
  await page.getByRole('link', { name: 'Recent' }).click();
  await page.getByRole('button', { name: 'Remove from this list' }).click();
  await page.getByText('Files and folders that you open appear here.').waitFor();
});

test('the marks that a browser has stored are carried over once', async () => {
  const { home } = await ann.api.session();
  await page.goto('/favourites');
  await page.getByText('No favourites yet').waitFor();
  const mark = (path: string) => ({ place: { path }, name: path.split('/').at(-1), kind: 'dir', time: 1 });
  await page.evaluate((stored) => Object.assign(localStorage, stored), {
    [`cloudsync.favourites.${home}`]: JSON.stringify(['/Plans/Garden', '/Gone'].map(mark)),
    [`cloudsync.recent.${home}`]: JSON.stringify(['/Plans', '/Plans/Garden'].map(mark)),
  });
  await page.reload();
  await marks('Favourites').filter({ hasText: 'Garden' }).waitFor();
  await page.getByRole('button', { name: 'Remove from this list' }).click();
  await page.getByText('No favourites yet').waitFor();
  await page.goto('/recent');
  await expect
    .poll(() => marks('Recent').locator('.rows-text > .name').allTextContents())
    .toEqual(['Plans', 'Garden']);
  await page.getByRole('link', { name: 'Favourites' }).click();
  await page.getByText('No favourites yet').waitFor();
});
