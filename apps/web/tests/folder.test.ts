import { expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './browser';
import type { Space } from './cluster/space';
import { browser, cluster, page, setUpCluster } from './stage';

let home: Space;

const EMPTY = Buffer.alloc(0);
const DAY = 24 * 60 * 60 * 1000;
const FILES: [string, number, number, string][] = [
  ['Budget 2027.xlsx', 48_200, 0.1, 'application/vnd.ms-excel'],
  ['Harbour at dawn.jpg', 5_830_000, 3, 'image/jpeg'],
  ['Interview with Mira.mp3', 42_100_000, 12, 'audio/mpeg'],
  ['Letter to the council.pdf', 381_000, 30, 'application/pdf'],
  ['notes.md', 2_100, 0.3, 'text/markdown'],
  ['Old site.zip', 88_400_000, 700, 'application/zip'],
  ['Walk along the coast.mp4', 734_000_000, 90, 'video/mp4'],
];

setUpCluster((cluster) => {
  home = cluster.addPerson('ann', 'Ann Lee').home;
  for (const name of ['Photos', 'Recipes', 'Plans']) home.mkdir([name], false);
  for (const [name, size, days, type] of FILES) {
    const { versions } = home.write([name], EMPTY, 'ann', Date.now() - days * DAY, type);
    Object.assign(versions[0] ?? {}, { size });
  }
});

const row = (name: string | RegExp) => page.getByRole('row', { name });

async function open(address = '/') {
  await page.goto(address);
  await signIn(page, 'ann');
  await page.getByRole('grid').waitFor();
}

/** The names in the list, from top to bottom. */
const names = () => page.locator('.grid-row .entry-text .name').allTextContents();

test('names are treated as plain text in the list and in the URL', async () => {
  const odd = ['100% <b>sure', 'a #1?', 'שלום\u200f', 'gpj.\u202eexe', '👩‍👩‍👧 & co', '%2Fetc', ' two  spaces '];
  for (const name of odd) home.mkdir([name, 'inner', 'end'], true);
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
  expect(await names()).not.toContain('Photos');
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
  expect([...home.mustFind(['Plans']).children.keys()].sort()).toEqual(['Old site.zip', 'notes.md']);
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
  home.write(['Crème brûlée.png'], dot, 'ann', Date.now(), 'image/png');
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
  home.mkdir(['Plans', 'House', 'Garden'], true);
  await open();
  await row('Plans').click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Favourite' }).click();
  await page.getByRole('link', { name: 'Plans' }).click();
  await page.getByRole('link', { name: 'House' }).click();
  await row('Garden').waitFor();
  await page.getByRole('link', { name: 'Favourites' }).click();
  await screenshot(page, 'favourites');
  await expectAccessible(page);
  await page.getByRole('list', { name: 'Favourites' }).getByRole('link', { name: 'Plans' }).click();
  await row('House').waitFor();
  await page.getByRole('link', { name: 'Recent' }).click();
  expect(await page.getByRole('list', { name: 'Recent' }).getByRole('listitem').count()).toBe(2);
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
  await page.getByRole('menuitem', { name: 'Copy' }).click();
  await page.getByRole('button', { name: 'Copy here' }).click();
  await row(/notes \(2\).md/).waitFor();
  await row(/notes \(2\).md/).click({ modifiers: ['Control'] });
  await page.getByRole('toolbar').getByRole('button', { name: 'Copy' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Plans' }).click();
  await page.getByRole('button', { name: 'Copy here' }).click();
  await page.getByText('copied.').last().waitFor();
  await expect
    .poll(() => [...home.mustFind(['Plans']).children.keys()].sort())
    .toEqual(['notes (2).md', 'notes.md']);
});

test('the app is shown in German to German readers', async () => {
  const context = { locale: 'de-DE' };
  const german = await openPage(browser, cluster.address, context);
  await german.goto('/');
  await german.getByRole('textbox').first().fill('ann');
  await german.locator('input[type=password]').fill('secret');
  await german.keyboard.press('Enter');
  await german.getByRole('link', { name: 'Meine Dateien' }).waitFor();
  await german.getByText('3 Ordner · 7 Dateien').waitFor();
  await screenshot(german, 'german');
  await german.context().close();
});

test('a rejected change is explained, and nothing is lost', async () => {
  await open();
  await page.getByRole('button', { name: 'New folder' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Photos');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('alert').getByText('Photos exists').waitFor();
  await page.getByRole('textbox', { name: 'Name' }).fill('Letters');
  await page.keyboard.press('Enter');
  await row('Letters').waitFor();
  await page.goto('/files/Letters/2027');
  await page.getByText('/Letters/2027 does not exist').waitFor();
  await screenshot(page, 'refused');
  await expectAccessible(page);
  home.mkdir(['Letters', '2027'], false);
  await page.getByRole('button', { name: 'Try again' }).click();
  await page.getByText('This folder is empty').waitFor();
  await screenshot(page, 'empty');
});

test('changes by others appear automatically, even after a disconnect', async () => {
  await open();
  home.write(['from Bob'], Buffer.from('hi'), 'bob');
  cluster.changed(home);
  await row(/from Bob/).waitFor();
  await cluster.stop();
  await page.getByText('Not connected.').waitFor();
  await screenshot(page, 'lost');
  home.write(['meanwhile'], Buffer.from('hi'), 'bob');
  cluster.changed(home);
  await cluster.start();
  await row(/meanwhile/).waitFor();
  await expect.poll(() => page.getByText('Not connected.').count()).toBe(0);
});

test('old versions and deleted files can be restored', async () => {
  home.write(['notes.md'], Buffer.from('second'), 'bob');
  await open();
  await row(/notes/).hover();
  await row(/notes/).getByRole('button', { name: 'More' }).click();
  await page.getByRole('menuitem', { name: 'Versions' }).click();
  await screenshot(page, 'versions');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Restore' }).click();
  await expect.poll(() => home.mustFind(['notes.md']).versions.length).toBe(3);
  await page.keyboard.press('Escape');
  await row(/notes/).click();
  await page.keyboard.press('Delete');
  await page.getByRole('link', { name: 'Trash' }).click();
  await row(/notes/).click();
  await screenshot(page, 'trash');
  await expectAccessible(page);
  home.write(['notes.md'], Buffer.from('another'), 'bob');
  await page.getByRole('button', { name: 'Restore', exact: true }).click();
  // Its name is taken, so it can be restored to another folder.
  await page.getByRole('dialog').getByRole('button', { name: 'Plans' }).click();
  await page.getByRole('button', { name: 'Restore here' }).click();
  await page.getByText('“notes.md” restored.').waitFor();
  expect(home.mustFind(['Plans', 'notes.md']).versions).toHaveLength(3);
});

test('a hundred thousand files load at once, and one key jumps to the last', async () => {
  const many = home.mkdir(['Many'], false);
  for (let number = 0; number < 100_000; number++) home.write(['Many', `photo ${number}.jpg`], EMPTY, 'ann');
  await open();
  await page.getByRole('link', { name: 'Many' }).click();
  await row(/photo 0.jpg/).waitFor();
  const grid = page.getByRole('grid');
  await expect.poll(() => grid.getAttribute('aria-rowcount'), { timeout: 50_000 }).toBe('100001');
  expect(many.children.size).toBe(100_000);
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
