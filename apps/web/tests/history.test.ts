import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './support/browser';
import { DAY, HOUR, lookBackOn, markTime } from './support/clock';
import type { Person } from './support/cluster';
import { browser, cluster, page, setUpStage } from './support/stage';
import { Tree } from './support/tree';

let ann: Person;
let mira: Person;
let home: Tree;
let homeForMira: Tree;
/** A time before Mira changed the plan, and one after Ann deleted the seeds. */
let earlier: number;
let now: number;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  mira = await cluster.addPerson('mira');
  home = ann.home;
  await home.grant({ [mira.login]: 'editor' });
  homeForMira = new Tree(mira.api, (await ann.api.session()).home);
  await home.mkdir('/Garden/Beds');
  await home.write('/Garden/plan.md', '# Plan\n\nTomatoes\nBeans\n');
  await homeForMira.write('/Garden/seeds.csv', 'bean,3\n');
  await homeForMira.write('/Garden/Beds/north.txt', 'shade');
  earlier = await markTime();
  await homeForMira.write('/Garden/plan.md', '# Plan\n\nTomatoes\nPeas\nMint\n');
  await markTime();
  await home.remove('/Garden/seeds.csv');
  now = await markTime();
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
  await signIn(page, ann.login);
}

test('a folder is shown as it was, and lost or changed files are restored', async () => {
  await lookBackOn(page, earlier, 7 * DAY);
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
  expect(await home.text('/Garden/plan.md')).toContain('Beans');
  await page.getByRole('button', { name: 'Back to today' }).click();
  await row(/seeds.csv/).waitFor();
});

test('a failed restore says why, and a time without history offers a next step', async () => {
  // A file in the way would go to the trash, but a folder stays.
  await home.mkdir('/Garden/seeds.csv');
  await lookBackOn(page, earlier, HOUR);
  await open(`/past/${earlier}/files/Garden`);
  await row(/seeds.csv/).click();
  await row(/plan.md/).click({ modifiers: ['Control'] });
  await page.getByRole('toolbar').getByRole('button', { name: 'Restore' }).click();
  await page.getByText('Something else is now called “seeds.csv”.').waitFor();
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
  await home.write('/Garden/plan.md', plan('Basil'));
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
  await expect.poll(async () => (await home.versions('/Garden/plan.md')).at(-1)?.pin).toBe(null);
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
  for (let number = 0; number < 5; number++) await homeForMira.write(`/Garden/photo ${number}.jpg`, '');
  await home.move('/Garden/plan.md', '/Garden/Beds/plan.md');
  await open(`/past/${now}/files/Garden`);
  await page.getByRole('button', { name: 'Activity' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(`${mira.login} added 5 items`).click();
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
  for (const colour of [0x9a6b3a, 0x5fae8c]) await home.write('/Garden/sun.bmp', bitmap(300, 200, colour));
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
  await open(`/past/${earlier}/files/Garden`);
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
  await german.goto(`/past/${earlier}/files/Garden`);
  await signIn(german, ann.login);
  await german.getByRole('row', { name: /plan.md.*Seitdem geändert/ }).waitFor();
  await screenshot(german, 'past-german');
  await german.getByRole('button', { name: 'Aktivität' }).click();
  await german.getByText('Ann Lee hat seeds.csv gelöscht').waitFor();
  await screenshot(german, 'activity-german');
  await german.goto('/trash');
  await german.getByText('Wähle aus, was du zurückhaben möchtest.').waitFor();
  await screenshot(german, 'trash-german');
});
