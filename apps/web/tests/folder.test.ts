import { beforeEach, expect, test } from 'vitest';
import type { Listing } from '../src/api/schema';
import { expectAccessible, openPage, PASSWORD, screenshot, signIn } from './support/browser';
import { DAY } from './support/clock';
import type { Person } from './support/cluster';
import { LiveLine } from './support/live';
import { browser, cluster, page, setUpStage } from './support/stage';
import type { Tree } from './support/tree';

let ann: Person;
let home: Tree;

/** Name, size and age in days of files that are never opened. */
const FILES: [string, number, number][] = [
  ['Budget 2027.xlsx', 48, 0.1],
  ['Harbour at dawn.jpg', 583, 3],
  ['Interview with Mira.mp3', 4210, 12],
  ['Letter to the council.pdf', 381, 30],
  ['notes.md', 21, 0.3],
  ['Old site.zip', 8840, 700],
  ['Walk along the coast.mp4', 73_400, 90],
];

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  home = ann.home;
  await home.mkdir('/Photos', '/Recipes', '/Plans');
  for (const [name, size, days] of FILES)
    await home.write(`/${name}`, Buffer.alloc(size, name), { modified: Date.now() - days * DAY });
});

const row = (name: string | RegExp) => page.getByRole('row', { name });

async function open(address = '/') {
  await page.goto(address);
  await signIn(page, ann.login);
  await page.getByRole('grid').waitFor();
}

/** The names in the list, from top to bottom. */
const names = () => page.locator('.grid-row .entry-text .name').allTextContents();

test('names are treated as plain text in the list and in the URL', async () => {
  const odd = ['100% <b>sure', 'a #1?', 'שלום\u200f', 'gpj.\u202eexe', '👩‍👩‍👧 & co', '%2Fetc', ' two  spaces '];
  await home.mkdir(...odd.map((name) => `/${name}/inner/end`));
  await open();
  expect((await names()).slice(0, 10).sort()).toEqual([...odd, 'Photos', 'Plans', 'Recipes'].sort());
  for (const name of odd) {
    await page
      .locator('.entry-text a')
      .nth((await names()).indexOf(name))
      .click();
    await page.getByRole('link', { name: 'inner', exact: true }).click();
    await row('end').waitFor();
    await page.reload();
    await row('end').waitFor();
    expect(await page.getByRole('navigation', { name: 'Path' }).getByRole('link').nth(1).textContent()).toBe(
      name,
    );
    await page.goBack();
    await row('inner').waitFor();
    await page.goBack();
    await row('Photos').waitFor();
  }
});

test('everything can be done with the keyboard', async () => {
  await open();
  const grid = page.getByRole('grid');
  await grid.focus();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Photos' }).waitFor();
  await page.goBack();
  await grid.focus();
  await page.keyboard.type('no');
  expect(await row(/notes.md/).getAttribute('aria-selected')).toBe('true');
  await page.keyboard.press('F2');
  // The extension is kept unless edited.
  await page.keyboard.type('thoughts');
  await page.keyboard.press('Enter');
  await row(/thoughts.md/).waitFor();
  await expect.poll(() => page.evaluate(() => document.activeElement?.role)).toBe('grid');
  await page.keyboard.press('Home');
  await page.keyboard.press('Shift+ArrowDown');
  await page.keyboard.press('Delete');
  await page.getByText('2 items moved to the trash.').waitFor();
  await expect.poll(names).not.toContain('Photos');
  await page.getByRole('button', { name: 'Undo' }).click();
  await row('Photos').waitFor();
  await grid.focus();
  await page.keyboard.press('Control+a');
  await page.getByRole('toolbar').getByText('10 items').waitFor();
  await page.keyboard.press('Escape');
  expect(await page.getByRole('toolbar').count()).toBe(0);
});

test('the mouse sorts, selects, drags and opens a menu', async () => {
  await open();
  await page.getByRole('button', { name: 'Size' }).click();
  expect((await names())[3]).toBe('Walk along the coast.mp4');
  await page.reload();
  await row('Photos').waitFor();
  expect((await names())[3]).toBe('Walk along the coast.mp4');
  await row(/Old site/).click();
  await row(/notes/).click({ modifiers: ['Control'] });
  await screenshot(page, 'selected');
  await expectAccessible(page);
  await row(/notes/).dragTo(row('Plans'));
  await page.getByText('2 items moved to “Plans”.').waitFor();
  expect(await home.names('/Plans')).toEqual(['Old site.zip', 'notes.md']);
  await row(/Harbour/).click({ button: 'right' });
  await screenshot(page, 'menu');
  await page.getByRole('menuitem', { name: 'Move' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Recipes' }).click();
  await screenshot(page, 'move');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Move here' }).click();
  await page.getByText('“Harbour at dawn.jpg” moved to “Recipes”.').waitFor();
  await page.getByRole('button', { name: 'Undo' }).last().click();
  await row(/Harbour/).waitFor();
});

test('search finds entries by partial name, as a list or as tiles', async () => {
  const dot = Buffer.from(
    'iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==',
    'base64',
  );
  await home.write('/Crème brûlée.png', dot);
  await open();
  await page.keyboard.press('Control+f');
  await page.keyboard.type('creme BRU');
  await expect.poll(names).toEqual(['Crème brûlée.png']);
  await page.keyboard.type('x');
  await page.getByText('No matches found.').waitFor();
  await screenshot(page, 'filter-nothing');
  await page.getByRole('button', { name: 'Clear search' }).last().click();
  await row('Photos').waitFor();
  await page.getByRole('button', { name: 'Grid view' }).click();
  const tile = (name: string) => page.getByRole('option', { name });
  await tile('Crème brûlée.png').locator('img').waitFor();
  await tile('Photos').click();
  await page.keyboard.press('ArrowRight');
  expect(await tile('Plans').getAttribute('aria-selected')).toBe('true');
  await page.keyboard.press('End');
  await page.keyboard.press('Escape');
  await screenshot(page, 'tiles');
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await screenshot(page, 'tiles-dark');
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'tiles-phone-dark');
  await page.reload();
  await tile('Photos').dblclick();
  await page.getByRole('heading', { name: 'Photos' }).waitFor();
});

test('favourites, recent files and everything else are reachable from the command palette', async () => {
  await home.mkdir('/Plans/House/Garden');
  await open();
  await row('Plans').click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Favourite' }).click();
  await page.getByRole('link', { name: 'Plans' }).click();
  await page.getByRole('link', { name: 'House' }).click();
  await row('Garden').waitFor();
  await page.getByRole('link', { name: 'Favourites' }).click();
  const favourite = page.getByRole('list', { name: 'Favourites' }).getByRole('link', { name: 'Plans' });
  await favourite.waitFor();
  await screenshot(page, 'favourites');
  await expectAccessible(page);
  await favourite.click();
  await row('House').waitFor();
  await page.getByRole('link', { name: 'Recent' }).click();
  await expect.poll(() => page.getByRole('list', { name: 'Recent' }).getByRole('listitem').count()).toBe(2);
  await page.keyboard.press('Control+k');
  await page.keyboard.type('hou');
  await screenshot(page, 'palette');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await row('Garden').waitFor();
  // Menu actions are available there too.
  await row('Garden').click();
  await page.keyboard.press('Control+k');
  await page.keyboard.type('rename');
  await screenshot(page, 'palette-actions');
  await page.keyboard.press('Enter');
  await page.getByRole('textbox', { name: 'Name' }).fill('Yard');
  await page.keyboard.press('Enter');
  await row('Yard').waitFor();
});

test('files can be copied, including into their own folder', async () => {
  await open();
  await row(/notes/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Copy', exact: true }).click();
  await page.getByRole('button', { name: 'Copy here' }).click();
  await row(/notes \(2\).md/).waitFor();
  await row(/notes \(2\).md/).click({ modifiers: ['Control'] });
  await page.getByRole('toolbar').getByRole('button', { name: 'Copy' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Plans' }).click();
  await page.getByRole('button', { name: 'Copy here' }).click();
  await page.getByText('copied.').last().waitFor();
  await expect.poll(() => home.names('/Plans')).toEqual(['notes (2).md', 'notes.md']);
});

test('the app is shown in German to German readers', async () => {
  const context = { locale: 'de-DE' };
  const german = await openPage(browser, cluster.address, context);
  await german.goto('/');
  await german.getByRole('textbox').first().fill(ann.login);
  await german.locator('input[type=password]').fill(PASSWORD);
  await german.keyboard.press('Enter');
  await german.getByRole('link', { name: 'Meine Dateien' }).waitFor();
  await german.getByText('3 Ordner · 7 Dateien').waitFor();
  await screenshot(german, 'german');
  await german.context().close();
});

test('a rejected change is explained, and nothing is lost', async () => {
  const live = await LiveLine.tap(page);
  await open();
  await page.getByRole('button', { name: 'New folder' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Photos');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('alert').getByText('“Photos” already exists').waitFor();
  await page.getByRole('textbox', { name: 'Name' }).fill('Letters');
  await page.keyboard.press('Enter');
  await row('Letters').waitFor();
  // A live update would reload the folder before “Try again” is pressed.
  live.mute();
  await page.goto('/files/Letters/2027');
  await page.getByText('“2027” does not exist').waitFor();
  await screenshot(page, 'refused');
  await expectAccessible(page);
  await home.mkdir('/Letters/2027');
  await page.getByRole('button', { name: 'Try again' }).click();
  await page.getByText('This folder is empty').waitFor();
  await screenshot(page, 'empty');
});

test('changes by others appear automatically, even after a disconnect', async () => {
  const live = await LiveLine.tap(page);
  await open();
  await home.write('/from the phone', 'hi');
  await row(/from the phone/).waitFor();
  await live.cut();
  await page.getByText('Not connected.').waitFor();
  await screenshot(page, 'lost');
  await home.write('/meanwhile', 'hi');
  live.mend();
  await row(/meanwhile/).waitFor();
  await expect.poll(() => page.getByText('Not connected.').count()).toBe(0);
});

test('old versions and deleted files can be restored', async () => {
  await home.write('/notes.md', 'second');
  await open();
  await row(/notes/).hover();
  await row(/notes/).getByRole('button', { name: 'More' }).click();
  await page.getByRole('menuitem', { name: 'Versions' }).click();
  await page.getByRole('button', { name: 'Restore' }).waitFor();
  await screenshot(page, 'versions');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Restore' }).click();
  await expect.poll(() => home.versions('/notes.md')).toHaveLength(3);
  await page.keyboard.press('Escape');
  await row(/notes/).click();
  await page.keyboard.press('Delete');
  await page.getByText('“notes.md” moved to the trash.').waitFor();
  await page.getByRole('link', { name: 'Trash' }).click();
  await row(/notes/).click();
  await screenshot(page, 'trash');
  await expectAccessible(page);
  await home.write('/notes.md', 'another');
  await page.getByRole('button', { name: 'Restore', exact: true }).click();
  // Its name is taken, so it can be restored to another folder.
  await page.getByRole('button', { name: 'Skip' }).click();
  await page.getByRole('button', { name: 'Restore to…' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Plans' }).click();
  await page.getByRole('button', { name: 'Restore here' }).click();
  await page.getByText('“notes.md” restored.').waitFor();
  expect(await home.versions('/Plans/notes.md')).toHaveLength(3);
});

test('folders show their size, which follows changes, sorts them, and is known to guests', async () => {
  await home.mkdir('/Plans/Beds');
  await home.write('/Plans/Beds/north', Buffer.alloc(3000));
  await home.write('/Recipes/soup', Buffer.alloc(20_000));
  const link = await home.link('/Plans', 'viewer');
  await open();
  for (const name of ['Photos 0 B', 'Plans 3 kB', 'Recipes 20 kB']) await row(name).waitFor();
  await home.write('/Photos/pier', Buffer.alloc(7000));
  await row('Photos 7 kB').waitFor();
  await page.getByRole('button', { name: 'Sort', exact: true }).click();
  await page.getByText('Largest first').click();
  const names = async () => (await page.getByRole('grid').getByRole('link').allTextContents()).slice(0, 3);
  await expect.poll(names).toEqual(['Recipes', 'Photos', 'Plans']);
  await page.goto(link);
  await row('Beds 3 kB').waitFor();
});

test('only the folders that are shown are measured', async () => {
  await home.mkdir(...Array.from({ length: 300 }, (_, number) => `/Plans/day ${number}`));
  await home.write('/Plans/day 299/notes', 'rain');
  const measured = new Set<string>();
  page.on('request', (request) => {
    if (!request.url().endsWith('/sizes')) return;
    for (const name of (request.postDataJSON() as { names: string[] }).names) measured.add(name);
  });
  await open('/files/Plans');
  await row('day 0 0 B').waitFor();
  await page.getByText('300 folders').waitFor();
  await page.getByRole('grid').press('End');
  await row('day 299 4 B').waitFor();
  expect(measured).not.toContain('day 150');
  expect(measured.size).toBeLessThan(80);
});

test('a hundred thousand files load at once, and one key jumps to the last', async () => {
  await home.mkdir('/Many');
  await home.write('/Many/photo.jpg', '');
  // Storing that many files takes minutes, so each page of the listing repeats the one that is there.
  const listed = new Set<number>();
  await page.route(/\/entries\?.*Many/, async (route) => {
    const url = new URL(route.request().url());
    const start = Number(url.searchParams.get('after') ?? 0);
    const end = Math.min(start + Number(url.searchParams.get('limit')), 100_000);
    url.searchParams.delete('after');
    const real = (await (await route.fetch({ url: url.href })).json()) as Listing;
    const numbers = Array.from({ length: end - start }, (_, index) => start + index);
    for (const number of numbers) listed.add(number);
    const entries = numbers.map((number) => ({
      ...real.entries[0],
      id: String(number),
      name: `photo ${number}.jpg`,
    }));
    await route.fulfill({
      json: { ...real, count: 100_000, entries, next: end < 100_000 ? String(end) : null },
    });
  });
  await open();
  await page.getByRole('link', { name: 'Many' }).click();
  await row(/photo 0.jpg/).waitFor();
  const grid = page.getByRole('grid');
  await expect.poll(() => grid.getAttribute('aria-rowcount'), { timeout: 120_000 }).toBe('100001');
  expect(listed.size).toBe(100_000);
  await grid.focus();
  await page.keyboard.press('End');
  await row(/photo 99999.jpg/).waitFor();
  expect(await page.getByRole('row').count()).toBeLessThan(60);
  await screenshot(page, 'many');
});

test('it looks good in the dark theme and on a phone', async () => {
  await open();
  await page.emulateMedia({ colorScheme: 'dark' });
  await screenshot(page, 'files-dark');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'phone-dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await screenshot(page, 'phone');
  await expectAccessible(page);
  await row(/notes/).locator('[data-check]').click();
  await screenshot(page, 'phone-selected');
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
});

test('a double click restores a version once, and is confirmed with its time', async () => {
  for (const text of ['second', 'third']) await home.write('/notes.md', text);
  await open();
  await row(/notes/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Versions' }).click();
  const restore = page.getByRole('button', { name: 'Restore' }).first();
  await restore.click();
  await page.getByText(/The version of .* is the current one again/).waitFor();
  // The first half of the double click has been answered by the time of the second.
  await restore.dispatchEvent('click', { detail: 2 });
  await page.getByRole('button', { name: 'Keep forever' }).first().click();
  expect(await home.versions('/notes.md')).toHaveLength(4);
  // Of four versions in a few seconds, two share a minute.
  expect(await page.getByRole('dialog').locator('time').allTextContents()).toContainEqual(
    expect.stringMatching(/\d:\d\d:\d\d$/),
  );
});
