import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { dropPaths, expectAccessible, screenshot } from './support/browser';
import { markTime } from './support/clock';
import type { Person } from './support/cluster';
import { LiveLine } from './support/live';
import { png } from './support/samples';
import { copyWith } from './support/sharing';
import { cluster, files, page, setUpStage } from './support/stage';
import type { Tree } from './support/tree';

const [COMPOSED, DECOMPOSED] = ['Caf\u00e9', 'Cafe\u0301'];

let ann: Person;
let home: Tree;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  home = ann.home;
  await home.mkdir('/Plans/Garden');
  await home.write('/Plans/roof.txt', 'tiles');
  await home.write('/Plans/Garden/beds.txt', 'beans');
  await ann.api.lendTo(page);
});

const row = (name: string | RegExp) => page.getByRole('row', { name });
const button = (name: string) => page.getByRole('button', { name, exact: true });
const region = (name: string) => page.getByRole('region', { name });

async function choose(menu: string, action: string) {
  await button(menu).click();
  await page.getByRole('menuitem', { name: action }).click();
}

async function enterName(name: string) {
  await page.getByRole('textbox', { name: 'Name' }).fill(name);
  await page.keyboard.press('Enter');
}

test('the details show size, inherited access, versions and activity', async () => {
  const [bob, cy] = [await cluster.addAccount('bob'), await cluster.addAccount('cy', { name: 'Cy Young' })];
  await home.share('/Plans/Garden', { [cy.login]: 'editor' });
  await home.share('/Plans', { [bob.login]: 'viewer' });
  await home.link('/Plans', 'viewer');
  await home.write('/Plans/Garden/beds.txt', 'beans and peas');
  await page.goto('/files/Plans/Garden');
  await choose('More folder options', 'Details');
  await page.getByRole('dialog').getByText('14 B').waitFor();
  await page.keyboard.press('Escape');
  await row(/beds/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Details' }).click();
  await expect
    .poll(() => region('Who has access').getByRole('listitem').allTextContents())
    .toEqual([
      'Ann Lee (you) Owner',
      'Cy Young Can edit',
      `${bob.login} Can view`,
      'Anyone with the link to “Plans” Can view',
    ]);
  await region('Activity').getByText('Ann Lee changed beds.txt').waitFor();
  await expect.poll(() => region('Versions').getByRole('listitem').count()).toBe(2);
  await screenshot(page, 'details');
  await expectAccessible(page);
  await button('All versions').click();
  await page.getByRole('dialog', { name: 'Versions of “beds.txt”' }).getByText('Restore').waitFor();
  const columns = await button('Compare').evaluateAll((all) =>
    all.map((each) => each.getBoundingClientRect().x),
  );
  expect(columns).toEqual([columns[0], columns[0]]);
  await screenshot(page, 'versions-aligned');
});

test('the details stand beside the list, follow its selection, and go with their item', async () => {
  await page.goto('/files/Plans');
  await choose('More folder options', 'Details');
  await page.getByRole('dialog', { name: 'Plans' }).waitFor();
  await row(/roof/).click();
  const panel = page.getByRole('dialog', { name: 'roof.txt' });
  await panel.getByText('All versions').waitFor();
  const [list, side] = [await page.getByRole('main').boundingBox(), await panel.boundingBox()];
  expect((list?.x ?? 0) + (list?.width ?? Infinity)).toBeLessThan(side?.x ?? 0);
  await screenshot(page, 'details-beside');
  await expectAccessible(page);
  await page.keyboard.press('Delete');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
});

test('documents differ in their icons, and the grouped menu copies a link', async () => {
  const names = ['a.docx', 'b.pdf', 'c.md', 'd.pptx', 'e.xlsx', 'roof.txt'];
  for (const name of names) await home.write(`/Plans/${name}`, '');
  await page.goto('/files/Plans');
  const icons = page.getByRole('grid').locator('.file-icon');
  await expect.poll(() => icons.count()).toBe(names.length);
  const looks = await icons.evaluateAll((all) =>
    all.map((icon) => [icon.innerHTML, getComputedStyle(icon).color]),
  );
  for (const aspect of [0, 1]) expect(new Set(looks.map((look) => look[aspect])).size).toBe(names.length);
  await row(/roof/).click({ button: 'right' });
  await expect
    .poll(() => page.locator('.menu-first span').allTextContents())
    .toEqual(['Rename', 'Favourite', 'Details', 'Delete']);
  await screenshot(page, 'list-menu');
  const address = await copyWith(page.getByRole('menuitem', { name: 'Copy link' }));
  expect(address).toBe(`${cluster.address}/item/${(await home.entry('/Plans/roof.txt')).id}`);
});

test('an open file is shared, renamed and deleted without leaving the preview', async () => {
  await home.write('/Plans/walls.txt', 'bricks');
  await page.goto('/look/files/Plans/roof.txt');
  await page.locator('.preview').getByText('tiles').waitFor();
  await button('More file options').click();
  await page.getByRole('menuitem', { name: 'Share' }).waitFor();
  await screenshot(page, 'preview-menu');
  await page.keyboard.press('Escape');
  for (const [action, title] of [
    ['Share', 'Share “roof.txt”'],
    ['Versions', 'Versions of “roof.txt”'],
  ] as const) {
    await choose('More file options', action);
    await page.getByRole('dialog', { name: title }).waitFor();
    await page.keyboard.press('Escape');
  }
  await page.locator('.preview').getByRole('button', { name: 'Share' }).click();
  await page.getByRole('dialog', { name: 'Share “roof.txt”' }).waitFor();
  await page.keyboard.press('Escape');
  await choose('More file options', 'Rename');
  await enterName('attic.txt');
  await page.getByRole('dialog', { name: 'attic.txt' }).getByText('tiles').waitFor();
  await choose('More file options', 'Delete');
  await page.getByRole('dialog', { name: 'walls.txt' }).getByText('bricks').waitFor();
  expect(await home.names('/Plans')).toEqual(['Garden', 'walls.txt']);
  await choose('More file options', 'Delete');
  await page.locator('.preview').waitFor({ state: 'detached' });
});

test('a new text file opens in the editor, and replaces nothing', async () => {
  await page.setViewportSize({ width: 390, height: 844 });
  await page.goto('/files/Plans');
  await choose('Add', 'New text file');
  await enterName('roof.txt');
  await page.getByText('“roof.txt” already exists.').waitFor();
  await enterName('list.md');
  await page.getByRole('textbox', { name: /list/ }).waitFor();
  await page.keyboard.type('bread');
  await page.keyboard.press('Control+s');
  await expect.poll(() => home.text('/Plans/list.md')).toBe('bread');
  expect(await home.text('/Plans/roof.txt')).toBe('tiles');
});

test('a name that differs only in its encoding counts as taken', async () => {
  await home.write(`/Plans/${DECOMPOSED}.txt`, 'old');
  await page.goto('/files/Plans');
  await row(/roof/).click();
  await page.keyboard.press('F2');
  await enterName(`${COMPOSED}.txt`);
  await page.getByRole('alert').getByText('already exists').waitFor();
  await page.keyboard.press('Escape');
  const file = { name: `${COMPOSED}.txt`, mimeType: 'text/plain', buffer: Buffer.from('new') };
  await page.getByLabel('Files to upload').setInputFiles(file);
  await button('Replace').click();
  await page.getByText('1 file uploaded').waitFor();
  expect(await home.names('/Plans')).toEqual([`${DECOMPOSED}.txt`, 'Garden', 'roof.txt']);
  expect(await home.text(`/Plans/${DECOMPOSED}.txt`)).toBe('new');
});

test('system files are not uploaded with a folder, and show only in a search', async () => {
  mkdirSync(join(files, 'Trip/Empty'), { recursive: true });
  for (const path of ['a.txt', '.DS_Store', 'Empty/Thumbs.db']) writeFileSync(join(files, 'Trip', path), 'x');
  await home.write('/Plans/.DS_Store', 'view');
  await page.goto('/files/Plans');
  await page.getByText('1 folder · 1 file · 5 B').waitFor();
  expect(await row('.DS_Store').count()).toBe(0);
  await dropPaths(page, [join(files, 'Trip')]);
  await page.getByText('2 files uploaded').waitFor();
  expect(await home.names('/Plans/Trip')).toEqual(['Empty', 'a.txt']);
  expect(await home.names('/Plans/Trip/Empty')).toEqual([]);
  await page.getByLabel('Find in this folder').fill('.ds');
  await row('.DS_Store').waitFor();
});

test('tiles can be sorted', async () => {
  await home.write('/Plans/tall.png', png(200, 300));
  await home.write('/Plans/wide.png', png(900, 500, 40));
  await page.goto('/files/Plans');
  await button('Grid view').click();
  await button('Sort').click();
  await page.getByRole('menuitemradio', { name: 'Largest first', checked: false }).click();
  await expect
    .poll(() => page.locator('.tile .name').allTextContents())
    .toEqual(['Garden', 'wide.png', 'tall.png', 'roof.txt']);
  await page.getByRole('option', { name: 'wide' }).locator('img[src^="blob:"]').waitFor();
  await screenshot(page, 'tiles-sorted');
});

test('a download that fails says why', async () => {
  const live = await LiveLine.tap(page);
  await page.goto('/files/Plans');
  await row(/roof/).click();
  const download = page.waitForEvent('download');
  await button('Download').click();
  expect(readFileSync(await (await download).path(), 'utf8')).toBe('tiles');
  live.mute();
  await home.remove('/Plans/roof.txt');
  await button('Download').click();
  await page.getByRole('status').getByText('“roof.txt” does not exist').waitFor();
});

test('a folder that failed to load is not listed as recent', async () => {
  await page.goto('/files/Missing');
  await page.getByText('“Missing” does not exist').waitFor();
  await page.getByRole('link', { name: 'Recent' }).click();
  await page.getByText('Files and folders that you open appear here.').waitFor();
});

/** Ann becomes an editor of Bob's folder, at /Plans/Team. */
async function receiveTeam() {
  const bob = await cluster.addPerson('bob');
  await bob.home.mkdir('/Team');
  const shared = await bob.home.share('/Team', { [ann.login]: 'editor' });
  await ann.api.post('/changes', { changes: [{ op: 'mount', path: '/Plans/Team', shared }] });
  return bob;
}

test('a move to another owner asks before a link ends', async () => {
  const bob = await receiveTeam();
  await home.link('/Plans/roof.txt', 'viewer');
  await page.goto('/files/Plans');
  await row(/roof/).dragTo(row(/Team/));
  await page.getByText('Links to “roof.txt” will stop working').waitFor();
  await screenshot(page, 'move-ends-link');
  expect(await bob.home.names('/Team')).toEqual([]);
  await page.getByRole('dialog').getByRole('button', { name: 'Move' }).click();
  await page.getByText('“roof.txt” moved to “Team”.').waitFor();
  expect(await bob.home.names('/Team')).toEqual(['roof.txt']);
});

test('an editor is asked too, although she cannot see the links', async () => {
  const bob = await receiveTeam();
  await bob.home.write('/Team/offer.txt', 'cheap');
  await page.goto('/files/Plans/Team');
  await row(/offer/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Move' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Plans' }).click();
  await page.getByRole('button', { name: 'Move here' }).click();
  await page.getByText('that others have made of “offer.txt” will end').waitFor();
  await screenshot(page, 'move-may-end-links');
  expect(await bob.home.names('/Team')).toEqual(['offer.txt']);
});

test('an open file follows its move to another owner', async () => {
  const bob = await receiveTeam();
  await page.goto(`/item/${(await home.entry('/Plans/roof.txt')).id}`);
  await page.getByText('tiles').waitFor();
  await home.move('/Plans/roof.txt', '/Plans/Team/roof.txt');
  await page.waitForURL(/Team/);
  await bob.home.write('/Team/roof.txt', 'slate');
  await page.getByText('slate').waitFor();
});

test('the account lists unfinished uploads, and discards them', async () => {
  await ann.api.send('POST', '/uploads', Buffer.alloc(50_000, 'film'), {
    'Tus-Resumable': '1.0.0',
    'Upload-Length': '90000',
    'Upload-Metadata': `path ${btoa('/film.mp4')}`,
    'Content-Type': 'application/offset+octet-stream',
  });
  await page.goto('/account');
  await page.getByText(`“film.mp4” from ${ann.login}`).waitFor();
  await expectAccessible(page);
  await screenshot(page, 'unfinished-uploads');
  await button('Discard them').click();
  await button('Discard them').waitFor({ state: 'detached' });
  expect((await ann.api.session()).used).toBe(10);
});

test('a name that would hide an item is refused', async () => {
  await page.goto('/files/Plans');
  for (const [item, name, reason] of [
    [/roof/, '   ', 'needs a visible character'],
    [/roof/, '\u200b', 'needs a visible character'],
    [/roof/, 'Thumbs.db', 'would hide the item'],
    [/Garden/, '.cloudsync', 'would hide the item'],
  ] as const) {
    await row(item).click();
    await page.keyboard.press('F2');
    await page.getByRole('textbox', { name: 'Name' }).fill(name);
    await page.keyboard.press('Enter');
    await page.getByText(reason).waitFor();
    await page.keyboard.press('Escape');
  }
  expect(await home.names('/Plans')).toEqual(['Garden', 'roof.txt']);
});

test('a file opens at the address that it would have as a folder', async () => {
  await page.goto('/files/Plans/roof.txt');
  await page.getByRole('dialog', { name: 'roof.txt' }).getByText('tiles').waitFor();
});

test('folder history opens an unchanged file, downloads an earlier version, and explains the rest', async () => {
  await home.write('/Plans/walls.txt', 'bricks');
  await home.write('/Plans/gone.txt', 'soon');
  const time = await markTime();
  await home.write('/Plans/walls.txt', 'stone');
  await home.remove('/Plans/gone.txt');
  await page.goto(`/past/${time}/files/Plans`);
  await page.getByRole('button', { name: 'Select changed items (2)' }).waitFor();
  await row(/gone/).dblclick();
  await page.getByText('“gone.txt” is no longer here.').waitFor();
  const [saved] = await Promise.all([page.waitForEvent('download'), row(/walls/).dblclick()]);
  expect(readFileSync(await saved.path(), 'utf8')).toBe('bricks');
  await row(/roof/).dblclick();
  await page.getByRole('dialog', { name: 'roof.txt' }).getByText('tiles').waitFor();
});
