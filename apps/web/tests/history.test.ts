import { expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './browser';
import { recordEvent } from './cluster/history';
import type { Space } from './cluster/space';
import { browser, cluster, page, setUpCluster } from './stage';

let home: Space;

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;
const now = Date.now();

setUpCluster((cluster) => {
  home = cluster.addPerson('ann', 'Ann Lee').home;
  home.mkdir(['Garden', 'Beds'], true);
  recordEvent(home, now - 40 * DAY, 'ann', 'created', '/Garden');
  home.write(['Garden', 'plan.md'], Buffer.from('# Plan\n\nTomatoes\nBeans\n'), 'ann', now - 9 * DAY);
  recordEvent(home, now - 9 * DAY, 'ann', 'created', '/Garden/plan.md');
  home.write(['Garden', 'seeds.csv'], Buffer.from('bean,3\n'), 'mira', now - 8 * DAY);
  recordEvent(home, now - 8 * DAY, 'mira', 'created', '/Garden/seeds.csv');
  home.write(['Garden', 'Beds', 'north.txt'], Buffer.from('shade'), 'mira', now - 8 * DAY);
  recordEvent(home, now - 8 * DAY + MINUTE, 'mira', 'created', '/Garden/Beds/north.txt');
  home.write(['Garden', 'plan.md'], Buffer.from('# Plan\n\nTomatoes\nPeas\nMint\n'), 'mira', now - 2 * DAY);
  recordEvent(home, now - 2 * DAY, 'mira', 'changed', '/Garden/plan.md');
  home.remove(['Garden', 'seeds.csv'], 'ann');
  recordEvent(home, now - 30 * MINUTE, 'ann', 'removed', '/Garden/seeds.csv');
});

const plan = (last: string) =>
  ['# Plan', '', 'Tomatoes', ...Array.from({ length: 20 }, (_, bed) => `Bed ${bed}`), 'Peas', last, ''].join(
    '\n',
  );

/** A picture with a square in the middle. */
function bitmap(width: number, height: number, colour: number): Buffer {
  const bytes = Buffer.alloc(54 + width * height * 3);
  bytes.write('BM');
  bytes.writeUInt32LE(54, 10);
  bytes.writeUInt32LE(40, 14);
  bytes.writeInt32LE(width, 18);
  bytes.writeInt32LE(height, 22);
  bytes.writeUInt16LE(1, 26);
  bytes.writeUInt16LE(24, 28);
  for (let pixel = 0; pixel < width * height; pixel++) {
    const [x, y] = [pixel % width, Math.floor(pixel / width)];
    const isSquare = Math.max(Math.abs(x - width / 2), Math.abs(y - height / 2)) < height / 4;
    bytes.writeUIntLE(isSquare ? 0xffd75e : colour, 54 + pixel * 3, 3);
  }
  return bytes;
}

const row = (name: string | RegExp) => page.getByRole('row', { name });

async function open(address: string) {
  await page.goto(address);
  await signIn(page, 'ann');
}

test('a folder is shown as it was, and lost or changed files are restored', async () => {
  await open(`/past/${now}/files/Garden`);
  await row(/plan.md/).waitFor();
  expect(await row(/seeds/).count()).toBe(0);
  await page.getByRole('button', { name: 'Earlier change' }).click();
  await row(/seeds.csv.*No longer here/).waitFor();
  await page.getByRole('button', { name: 'Earlier change' }).click();
  await row(/plan.md.*Changed since/).waitFor();
  await page.getByRole('button', { name: 'Later change' }).click();
  await row(/plan.md/)
    .getByText('Changed since')
    .first()
    .waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'A week ago' }).click();
  await row(/plan.md.*Changed since/).waitFor();
  await screenshot(page, 'past');
  await expectAccessible(page);
  await page.getByRole('link', { name: 'Beds' }).click();
  await row(/north.txt/).waitFor();
  await page.getByRole('navigation', { name: 'Path' }).getByRole('link', { name: 'Garden' }).click();
  await page.getByRole('button', { name: /Select changed items/ }).click();
  await screenshot(page, 'past-selected');
  await page.getByRole('toolbar').getByRole('button', { name: 'Restore' }).click();
  await page.getByText('2 items were restored.').waitFor();
  expect(home.mustFind(['Garden', 'plan.md']).versions[0]?.bytes.toString()).toContain('Beans');
  await page.getByRole('button', { name: 'Back to today' }).click();
  await row(/seeds.csv/).waitFor();
});

test('a failed restore says why, and a time without history offers a next step', async () => {
  home.write(['Garden', 'seeds.csv'], Buffer.from('another file'), 'ann');
  await open(`/past/${now - 7 * DAY}/files/Garden`);
  await row(/seeds.csv/).click();
  await row(/plan.md/).click({ modifiers: ['Control'] });
  await page.getByRole('toolbar').getByRole('button', { name: 'Restore' }).click();
  await page.getByText('another entry is named seeds.csv now').waitFor();
  await screenshot(page, 'past-refused');
  await expectAccessible(page);
  await page.keyboard.press('Escape');
  await page.getByLabel('Date and time').fill('2001-02-03T04:05');
  await page.keyboard.press('Enter');
  await page.getByText('No history for this date').waitFor();
  await screenshot(page, 'past-nothing');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'An hour ago' }).click();
  await row(/seeds.csv/).waitFor();
});

test('a version can be pinned, and compared with the current one', async () => {
  home.write(['Garden', 'plan.md'], Buffer.from(plan('Basil')), 'ann');
  await open('/files/Garden');
  await row(/plan/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Versions' }).click();
  await page.getByRole('button', { name: 'Keep forever' }).last().click();
  await page.getByLabel('Version label').fill('First <b>plan</b>');
  await screenshot(page, 'versions-name');
  await page.keyboard.press('Enter');
  await page.getByRole('listitem').getByText('First <b>plan</b>').waitFor();
  await screenshot(page, 'versions');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Stop keeping forever' }).click();
  await expect.poll(() => home.mustFind(['Garden', 'plan.md']).versions.at(-1)?.pin).toBe(null);
  await page.getByRole('button', { name: 'Compare' }).nth(1).click();
  await page.getByText('Basil').waitFor();
  await screenshot(page, 'compare-split');
  await expectAccessible(page);
  await page.getByText('With previous').click();
  await page.getByText('Beans').waitFor();
  await page.getByText('One column').click();
  await page.getByText('Beans').waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await screenshot(page, 'compare-dark');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'compare-phone');
  await page.keyboard.press('Escape');
  await page.getByRole('list', { name: 'Versions' }).waitFor();
  await screenshot(page, 'versions-phone');
});

test('activity is grouped by day, with links to existing entries', async () => {
  for (let number = 0; number < 5; number++) {
    home.write(['Garden', `photo ${number}.jpg`], Buffer.from(''), 'mira');
    recordEvent(home, now - 20 * MINUTE + number, 'mira', 'created', `/Garden/photo ${number}.jpg`);
  }
  home.move(['Garden', 'plan.md'], ['Garden', 'Beds', 'plan.md']);
  recordEvent(home, now - 10 * MINUTE, 'ann', 'moved', '/Garden/Beds/plan.md', '/Garden/plan.md');
  await open(`/past/${now}/files/Garden`);
  await page.getByRole('button', { name: 'Activity' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('mira added 5 items').click();
  await dialog.getByRole('link', { name: 'photo 3.jpg' }).waitFor();
  expect(await dialog.getByRole('link', { name: 'seeds.csv' }).count()).toBe(0);
  await screenshot(page, 'activity');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'activity-phone');
  await dialog.getByRole('link', { name: 'plan.md' }).first().click();
  await expect.poll(() => new URL(page.url()).pathname).toBe('/look/files/Garden/Beds/plan.md');
});

test('pictures are compared with a slider', async () => {
  for (const colour of [0x9a6b3a, 0x5fae8c])
    home.write(['Garden', 'sun.bmp'], bitmap(300, 200, colour), 'ann', now, 'image/bmp');
  await open('/files/Garden');
  await row(/sun/).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Versions' }).click();
  await page.getByRole('button', { name: 'Compare' }).first().click();
  const slider = page.getByLabel('Before and after slider');
  await slider.focus();
  await page.keyboard.press('ArrowRight');
  expect(await slider.inputValue()).toBe('50.5');
  await screenshot(page, 'compare-pictures');
  await expectAccessible(page);
});

test('folder history looks good in the dark theme and on a phone', async () => {
  await open(`/past/${now - 7 * DAY}/files/Garden`);
  await row(/seeds.csv/).waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await screenshot(page, 'past-dark');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'past-phone-dark');
  await page.emulateMedia({ colorScheme: 'light' });
  await screenshot(page, 'past-phone');
  await expectAccessible(page);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
});

test('everything is shown in German to German readers', async () => {
  const german = await openPage(browser, cluster.address, { locale: 'de-DE', colorScheme: 'dark' });
  await german.goto(`/past/${now - 7 * DAY}/files/Garden`);
  await signIn(german, 'ann');
  await german.getByRole('row', { name: /plan.md.*Seitdem geändert/ }).waitFor();
  await screenshot(german, 'past-german');
  await german.getByRole('button', { name: 'Aktivität' }).click();
  await german.getByText('ann hat seeds.csv gelöscht').waitFor();
  await screenshot(german, 'activity-german');
  await german.goto('/trash');
  await german.getByText('Wähle aus, was du zurückhaben möchtest.').waitFor();
  await screenshot(german, 'trash-german');
});
