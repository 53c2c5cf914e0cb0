import { expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './browser';
import { adminStateOf } from './cluster/administration';
import { png } from './cluster/samples';
import { cluster, page, reopen, setUpCluster } from './stage';

const MARKUP = 'Pay <img src=x onerror=alert(1)> the harbour\u202e dues';
const PHOTO_COUNT = 200;

setUpCluster((cluster) => {
  const { home } = cluster.addPerson('ann', 'Ann Lee', { isAdmin: true });
  const write = (path: string, bytes: Buffer, type: string) => {
    home.mkdir(path.split('/').slice(0, -1), true);
    home.write(path.split('/'), bytes, 'ann', Date.now(), type);
  };
  write('Letters/dues.txt', Buffer.from(MARKUP), 'text/plain');
  write('Phone/Harbour.heic', Buffer.from('heic'), 'image/heic');
  write('Phone/Broken.png', Buffer.from('not a picture'), 'image/png');
  const photo = png(32, 24);
  for (let number = 100; number < 100 + PHOTO_COUNT; number++)
    write(`Photos/IMG_${number}.png`, photo, 'image/png');
});

const box = () => page.getByRole('searchbox');
const hits = () => page.locator('.hit-name').allTextContents();
const thumbnailRequests = () => cluster.requestLog.filter((line) => line.startsWith('GET /thumbnail'));

async function visit(address: string) {
  await page.goto(address);
  await signIn(page, 'ann');
  await page.getByRole('navigation', { name: 'Main' }).waitFor();
}

test('results appear while typing, with snippets as text, and survive going back', async () => {
  await visit('/files/Letters');
  await page.keyboard.press('/');
  await box().waitFor();
  await page.keyboard.type('harbour');
  await expect.poll(hits).toEqual(['dues.txt', 'Harbour.heic']);
  expect(await page.locator('.hit-snippet').textContent()).toBe(MARKUP.replace('\u202e', ' '));
  expect(await page.locator('.hit-snippet *').allTextContents()).toEqual(['harbour']);
  await page.getByRole('status').getByText('2 results').waitFor();
  await expectAccessible(page);
  await page.getByLabel('Where').selectOption('In “Letters”');
  await expect.poll(hits).toEqual(['dues.txt']);
  expect(page.url()).toContain('/search/files/Letters?q=harbour&scope=folder');
  await box().focus();
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog', { name: 'dues.txt' }).waitFor();
  await page.goBack();
  await expect.poll(hits).toEqual(['dues.txt']);
  expect(await box().inputValue()).toBe('harbour');
});

test('a slow search is cancelled by the next one', async () => {
  await visit('/search?q=broken');
  await page.route(/api.*q=IMG/, () => undefined);
  const [sent, cancelled] = [
    page.waitForRequest(/api.*q=IMG/),
    page.waitForEvent('requestfailed', (request) => request.url().includes('q=IMG')),
  ];
  await box().fill('IMG');
  await sent;
  await box().fill('dues');
  await cancelled;
  await expect.poll(hits).toEqual(['dues.txt']);
});

test('more results are shown on request, and indexing is reported until it ends', async () => {
  cluster.indexing = 93;
  await visit('/search?q=img_');
  await page.getByText('Still indexing: 93%').waitFor();
  await page.getByText('The first 20 results').waitFor();
  await page.getByRole('button', { name: 'Show more' }).click();
  await page.getByText('The first 60 results').waitFor();
  cluster.indexing = null;
  await page.getByText('Still indexing').waitFor({ state: 'detached' });
});

test('the palette and the folder filter pass their text to the search', async () => {
  await visit('/files/Letters');
  await page.getByLabel('Find in this folder').fill('harbour');
  await page.getByRole('button', { name: 'Search subfolders and text' }).click();
  await expect.poll(hits).toEqual(['dues.txt']);
  await page.keyboard.press('Control+k');
  await page.getByRole('combobox', { name: 'What are you looking for?' }).fill('broken');
  await page.keyboard.press('Enter');
  await expect.poll(hits).toEqual(['Broken.png']);
});

test('only thumbnails on the screen are requested, and scrolling cancels them', async () => {
  await page.route(/api.*\/entries/, async (route) => {
    const listing = (await (await route.fetch()).json()) as { entries: object[] };
    const picture = { thumbhash: '1QcSHQRnh493V4dIh4eXh1h4kJUI', width: 4, height: 3 };
    await route.fulfill({
      json: { ...listing, entries: listing.entries.map((entry) => ({ ...entry, picture })) },
    });
  });
  await page.route(/thumbnail.*IMG_100/, () => undefined);
  await visit('/files/Photos');
  const image = (name: string) => page.getByRole('row', { name }).locator('img');
  await expect.poll(() => image('IMG_105').getAttribute('src')).toMatch(/^blob:/);
  expect(await image('IMG_100').getAttribute('src')).toMatch(/^data:image\/png/);
  const cancelled = page.waitForEvent('requestfailed', (request) => request.url().includes('IMG_100'));
  await page.getByRole('grid').press('End');
  await cancelled;
  await expect.poll(() => image('IMG_299').getAttribute('src')).toMatch(/^blob:/);
  expect(thumbnailRequests().length).toBeLessThan(PHOTO_COUNT / 4);
});

test('a broken picture keeps its icon, and the viewer shows a rendering of HEIC', async () => {
  const refused = page.waitForResponse(/thumbnail.*Broken/);
  await visit('/files/Phone');
  await page.getByRole('row', { name: 'Harbour' }).locator('img').waitFor();
  expect((await refused).status()).toBe(404);
  await page.getByRole('row', { name: 'Broken' }).locator('.file-icon').waitFor();
  await page.getByRole('link', { name: 'Harbour.heic' }).click();
  const shown = page.getByRole('img', { name: 'Harbour.heic' });
  expect(await shown.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(2048);
});

test('tiles show the originals if the server makes no thumbnails', async () => {
  await page.route(/api.*\/thumbnail/, (route) =>
    route.fulfill({ status: 503, json: { code: 'unavailable' } }),
  );
  await visit('/files/Photos');
  await page.getByRole('button', { name: 'Grid view' }).click();
  await page.getByRole('option', { name: 'IMG_100' }).locator('img').waitFor();
  expect(cluster.requestLog).toContain('GET /content /Photos/IMG_100.png');
});

test('an administrator retries the files that failed', async () => {
  await visit('/administration/jobs');
  await page.getByText('2 files could not be read').waitFor();
  await page.getByText('the picture is truncated').waitFor();
  await page.getByRole('button', { name: 'Retry' }).click();
  await page.getByText('No file has failed.').waitFor();
  expect(adminStateOf(cluster).jobs.nodes.map(({ failed }) => failed)).toEqual([0, 0, 0]);
});

test('search fits a phone in German', async () => {
  await reopen({ locale: 'de', viewport: { width: 390, height: 844 } });
  await visit('/search/files/Letters?q=harbour&time=week');
  await page.getByText('2 Ergebnisse').waitFor();
  await screenshot(page, 'search-german-phone');
  const isCutOff = (element: Element) => element.scrollWidth > element.clientWidth;
  expect(await page.getByRole('navigation', { name: 'Main' }).evaluate(isCutOff)).toBe(false);
  expect(await page.locator('.finder').evaluate(isCutOff)).toBe(false);
});
