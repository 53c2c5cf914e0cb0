/** A taken name is never a dead end, and nothing is replaced unasked. */
import { beforeEach, expect, test } from 'vitest';
import type { TrashListing } from '../src/api/schema';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import { cluster, page, setUpStage } from './support/stage';
import type { Tree } from './support/tree';

let ann: Person;
let home: Tree;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
  home = ann.home;
  await home.mkdir('/Work/v1.2');
  await home.write('/Work/d.txt', 'new');
  await home.write('/Work/v1.2/d.txt', 'old');
  await ann.api.lendTo(page);
});

const row = (name: string) => page.getByRole('row', { name });
const dialog = () => page.getByRole('dialog');
const click = (name: string) => dialog().getByRole('button', { name, exact: true }).click();
const notice = (text: string) => page.locator('.notice').getByText(text).waitFor();
const trash = async () => (await ann.api.get<TrashListing>('/trash')).removed.map(({ path }) => path);

async function choose(name: string, action: string) {
  await row(name).click({ button: 'right' });
  await page.getByRole('menuitem', { name: action, exact: true }).click();
}

async function sendDown(action: 'Copy' | 'Move', name = 'd.txt') {
  await choose(name, action);
  await click('v1.2');
  await click(`${action} here`);
}

async function giveName(name: string) {
  await click('Another name');
  await page.getByRole('textbox', { name: 'Name' }).fill(name);
  await click('Use this name');
}

test('a folder is duplicated in place, together with a file', async () => {
  await page.goto('/files/Work');
  await row('d.txt').click();
  await page.keyboard.press('Control+a');
  await choose('d.txt', 'Copy');
  await click('Copy here');
  await notice('2 items copied.');
  expect(await home.names('/Work')).toEqual(['d (2).txt', 'd.txt', 'v1.2', 'v1.2 (2)']);
  expect(await home.text('/Work/v1.2 (2)/d.txt')).toBe('old');
});

test('a move keeps both, is undone, takes another name, or replaces', async () => {
  await page.goto('/files/Work');
  await sendDown('Move');
  await dialog().getByText('“d.txt” already exists in “v1.2”.').waitFor();
  await screenshot(page, 'taken-name');
  await expectAccessible(page);
  await click('Keep both');
  await notice('“d (2).txt” moved to “v1.2”.');
  await page.getByRole('button', { name: 'Undo' }).click();
  await sendDown('Move');
  await giveName('e.txt');
  await notice('“e.txt” moved to “v1.2”.');
  await page.getByRole('button', { name: 'Undo' }).click();
  await sendDown('Move');
  await click('Replace');
  await notice('“d.txt” moved to “v1.2”.');
  expect([await home.names('/Work/v1.2'), await home.text('/Work/v1.2/d.txt')]).toEqual([['d.txt'], 'new']);
  expect(await trash()).toEqual(['/Work/v1.2/d.txt']);
});

test('one answer serves all copies, and replacing a linked file asks first', async () => {
  await home.write('/Work/e.txt', 'new');
  await home.write('/Work/v1.2/e.txt', 'old');
  await home.link('/Work/v1.2/e.txt', 'viewer');
  await page.goto('/files/Work');
  await row('d.txt').click();
  await row('e.txt').click({ modifiers: ['Control'] });
  await sendDown('Copy');
  await page.getByLabel('Apply to all').check();
  await click('Replace');
  await page.getByText('Everyone else will lose access to “e.txt”').waitFor();
  await click('Replace');
  await notice('2 items copied.');
  expect(await home.names('/Work/v1.2')).toEqual(['d.txt', 'e.txt']);
  expect([await home.text('/Work/v1.2/d.txt'), await home.text('/Work/v1.2/e.txt')]).toEqual(['new', 'new']);
});

test('a copy that cannot replace a locked file says where it is', async () => {
  const bob = await cluster.addPerson('bob');
  const ns = await home.share('/Work/v1.2', { [bob.login]: 'editor' });
  await bob.api.post('/locks', { ns, path: '/d.txt' });
  await page.goto('/files/Work');
  await sendDown('Copy');
  await click('Replace');
  await notice('“d.txt” was not replaced, and “d (2).txt” is beside it.');
  expect(await home.text('/Work/v1.2/d.txt')).toBe('old');
});

test('the trash restores a folder beside its namesake, and a file in the place of one', async () => {
  for (const path of ['/Work/v1.2', '/Work/d.txt']) await home.remove(path);
  await home.mkdir('/Work/v1.2');
  await home.write('/Work/d.txt', 'newer');
  await page.goto('/trash');
  await choose('v1.2', 'Restore');
  await dialog().waitFor();
  expect(await dialog().getByRole('button', { name: 'Replace' }).count()).toBe(0);
  await click('Keep both');
  await notice('“v1.2 (2)” restored.');
  await choose('d.txt', 'Restore');
  await click('Replace');
  await notice('“d.txt” restored.');
  expect(await home.names('/Work')).toEqual(['d.txt', 'v1.2', 'v1.2 (2)']);
  expect([await home.text('/Work/d.txt'), await trash()]).toEqual(['new', ['/Work/d.txt']]);
});

test('undoing a deletion and restoring a search result ask too', async () => {
  await page.goto('/files/Work');
  await choose('d.txt', 'Delete Del');
  await page.getByRole('button', { name: 'Undo' }).hover();
  await home.write('/Work/d.txt', 'newer');
  await page.getByRole('button', { name: 'Undo' }).click();
  await giveName('first.txt');
  await row('first.txt').waitFor();
  await home.remove('/Work/first.txt');
  await home.write('/Work/first.txt', 'another');
  await page.goto('/search?q=first+in:trash');
  await page.getByRole('button', { name: 'Restore' }).click();
  await click('Keep both');
  await notice('“first (2).txt” restored.');
  expect(await home.text('/Work/first (2).txt')).toBe('new');
});

test("a link's visitor is asked, and can make a folder in the chooser", async () => {
  const link = await home.link('/Work', 'editor');
  await page.context().clearCookies();
  await page.goto(link);
  await sendDown('Move');
  await click('Skip');
  await choose('d.txt', 'Move');
  await click('New folder');
  await page.getByRole('textbox', { name: 'Name' }).fill('Done');
  await click('Create');
  await click('Move here');
  await notice('“d.txt” moved to “Done”.');
  expect([await home.text('/Work/Done/d.txt'), await home.text('/Work/v1.2/d.txt')]).toEqual(['new', 'old']);
});
