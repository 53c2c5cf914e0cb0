import { beforeEach, expect, test } from 'vitest';
import type { JobReport, Listing, Matches } from '../src/api/schema';
import { countFailedFiles, waitForFailedFiles, waitForHits } from './support/background';
import { expectAccessible, screenshot, signIn } from './support/browser';
import { ADMINISTRATORS, type Person } from './support/cluster';
import { logRequests, patchAnswers } from './support/routes';
import { heic, png } from './support/samples';
import { cluster, files, page, reopen, setUpStage, startOwnCluster } from './support/stage';

const MARKUP = 'Pay <img src=x onerror=alert(1)> the harbour\u202e dues';
const PHOTO_COUNT = 200;

let ann: Person;
let photo: Buffer | undefined;

setUpStage();
beforeEach(addAnn);

async function addAnn() {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await ann.home.mkdir('/Letters', '/Phone', '/Photos');
}

/** Adds a letter and two pictures, and waits until they can be found. */
async function addFiles() {
  await ann.home.write('/Letters/dues.txt', MARKUP);
  await ann.home.write('/Phone/Harbour.heic', (photo ??= heic(2304, 128, files)));
  await ann.home.write('/Phone/Broken.png', 'not a picture');
  await waitForHits(ann.api, 'harbour', 2);
  await waitForHits(ann.api, 'broken', 1);
}

async function addPhotos() {
  const [first = '', ...others] = Array.from(
    { length: PHOTO_COUNT },
    (_, at) => `/Photos/IMG_${100 + at}.png`,
  );
  await ann.home.write(first, png(32, 24));
  await ann.home.copy(first, ...others);
}

const box = () => page.getByRole('searchbox');
const hits = () => page.locator('.hit-name').allTextContents();

async function visit(address: string) {
  await page.goto(address);
  await signIn(page, ann.login);
  await page.getByRole('navigation', { name: 'Main' }).waitFor();
}

test('results appear while typing, with snippets as text, and survive going back', async () => {
  await addFiles();
  await visit('/files/Letters');
  await page.keyboard.press('/');
  await box().waitFor();
  await page.keyboard.type('harbour');
  await expect.poll(hits).toEqual(['Harbour.heic', 'dues.txt']);
  expect(await page.locator('.hit-snippet').textContent()).toBe(MARKUP.replace('\u202e', ' '));
  await expect.poll(() => page.locator('.hit-snippet *').allTextContents()).toEqual(['harbour']);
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
  await addFiles();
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
  await addPhotos();
  await waitForHits(ann.api, 'img_', PHOTO_COUNT);
  // A node cannot be kept in the middle of indexing.
  let indexing: number | null = 93;
  await patchAnswers<Matches>(page, /^GET \/search/, (real) => ({ ...real, indexing }));
  await visit('/search?q=img_');
  await page.getByText('Still indexing: 93%').waitFor();
  await page.getByText('The first 20 results').waitFor();
  await page.getByRole('button', { name: 'Show more' }).click();
  await page.getByText('The first 60 results').waitFor();
  indexing = null;
  await page.getByText('Still indexing').waitFor({ state: 'detached' });
});

test('the palette and the folder filter pass their text to the search', async () => {
  await addFiles();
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
  await addPhotos();
  // A busy server leaves the placeholders out of a listing.
  const picture = { thumbhash: '1QcSHQRnh493V4dIh4eXh1h4kJUI', width: 4, height: 3 };
  await patchAnswers<Listing>(page, /^GET \/entries/, (real) => ({
    ...real,
    entries: real.entries.map((entry) => ({ ...entry, picture: entry.picture ?? picture })),
  }));
  const requests = logRequests(page);
  await page.route(/thumbnail.*IMG_100/, () => undefined);
  await visit('/files/Photos');
  const image = (name: string) => page.getByRole('row', { name }).locator('img');
  await expect.poll(() => image('IMG_105').getAttribute('src')).toMatch(/^blob:/);
  expect(await image('IMG_100').getAttribute('src')).toMatch(/^data:image\/png/);
  const cancelled = page.waitForEvent('requestfailed', (request) => request.url().includes('IMG_100'));
  await page.getByRole('grid').press('End');
  await cancelled;
  await expect.poll(() => image('IMG_299').getAttribute('src')).toMatch(/^blob:/);
  expect(requests.filter((line) => line.startsWith('GET /thumbnail')).length).toBeLessThan(PHOTO_COUNT / 4);
});

test('a broken picture keeps its icon, and the viewer shows a rendering of HEIC', async () => {
  await addFiles();
  const refused = page.waitForResponse(/thumbnail.*Broken/);
  await visit('/files/Phone');
  await page.getByRole('row', { name: 'Harbour' }).locator('img').waitFor();
  expect((await refused).status()).toBe(404);
  await page.getByRole('row', { name: 'Broken' }).locator('.file-icon').waitFor();
  await page.getByRole('link', { name: 'Harbour.heic' }).click();
  const shown = page.getByRole('img', { name: 'Harbour.heic' });
  await expect.poll(() => shown.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(2048);
});

test('tiles show the originals if the server makes no thumbnails', async () => {
  await startOwnCluster('--no-search');
  await addAnn();
  await addPhotos();
  const requests = logRequests(page);
  await visit('/files/Photos');
  await page.getByRole('button', { name: 'Grid view' }).click();
  await page.getByRole('option', { name: 'IMG_100' }).locator('img').waitFor();
  expect(requests).toContain('GET /content /Photos/IMG_100.png');
});

test('an administrator retries the files that failed', async () => {
  await startOwnCluster();
  await addAnn();
  await cluster.addMembers(ADMINISTRATORS, [ann.login]);
  await ann.home.write('/Phone/Broken.png', 'not a picture');
  await ann.home.write('/Phone/Cut.png', png(300, 200).subarray(0, 200));
  await waitForFailedFiles(cluster.admin, 2);
  await visit('/administration/jobs');
  await page.getByText('2 files could not be read').waitFor();
  await page.getByText('unexpected end of file').waitFor();
  const countDone = async () => (await cluster.admin.get<JobReport>('/cluster/jobs')).nodes[0]?.done ?? 0;
  const before = await countDone();
  await page.getByRole('button', { name: 'Retry' }).click();
  await page.getByText('The failed files are queued again.').waitFor();
  await expect.poll(countDone).toBeGreaterThanOrEqual(before + 2);
  // They have failed again, and only other content mends them.
  for (const name of ['Broken', 'Cut']) await ann.home.write(`/Phone/${name}.png`, png(32, 24));
  await page.getByText('No file has failed.').waitFor();
  expect(await countFailedFiles(cluster.admin)).toEqual([0]);
});

test('search fits a phone in German', async () => {
  await addFiles();
  // An administrator has the longest navigation.
  await cluster.addMembers(ADMINISTRATORS, [ann.login]);
  await reopen({ locale: 'de', viewport: { width: 390, height: 844 } });
  await visit('/search/files/Letters?q=harbour&time=week');
  await page.getByText('2 Ergebnisse').waitFor();
  await screenshot(page, 'search-german-phone');
  const isCutOff = (element: Element) => element.scrollWidth > element.clientWidth;
  expect(await page.getByRole('navigation', { name: 'Main' }).evaluate(isCutOff)).toBe(false);
  expect(await page.locator('.finder').evaluate(isCutOff)).toBe(false);
});

test('partial matches, unread files and the trash are explained', async () => {
  await ann.home.write('/Letters/dues.txt', 'harbour dues');
  await ann.home.write('/Letters/harbour.pdf', 'not a PDF');
  await ann.home.write('/Phone/zebra.txt', 'stripes');
  await waitForHits(ann.api, 'harbour', 2);
  await ann.home.remove('/Phone');
  await visit('/search?q=harbour+zebra');
  await page.getByRole('status').getByText('Nothing has all the words').waitFor();
  await expect.poll(hits).toEqual(['harbour.pdf', 'dues.txt']);
  await page.getByText('so only its name is searchable').waitFor();
  await page.getByRole('status').getByText('Not fully searchable: 1 file').waitFor();
  await expectAccessible(page);
  await screenshot(page, 'search-partial');

  await box().fill('after:soon');
  await page.getByText('needs a date such as').waitFor();
  await box().fill('zebra');
  await page.getByText('No results').waitFor();
  await page.getByRole('button', { name: 'Search the trash' }).click();
  await page.getByRole('button', { name: 'Restore' }).click();
  await expect.poll(() => ann.home.names('/')).toContain('Phone');
  expect(await ann.home.text('/Phone/zebra.txt')).toBe('stripes');
});

test('a preview steps through the results, and closes to them', async () => {
  await ann.home.write('/Letters/harbour.txt', 'dues');
  await ann.home.write('/Letters/other.txt', 'nothing');
  await ann.home.write('/Phone/notes.txt', 'the harbour');
  await waitForHits(ann.api, 'harbour', 2);
  await visit('/search?q=harbour');
  await expect.poll(hits).toEqual(['harbour.txt', 'notes.txt']);
  await page.getByRole('link', { name: 'harbour.txt' }).click();
  await page.getByRole('button', { name: 'Next file' }).click();
  await page.getByRole('dialog', { name: 'notes.txt' }).getByText('2 of 2').waitFor();
  await page.getByRole('button', { name: 'Back to the results' }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect([await box().inputValue(), await hits()]).toEqual(['harbour', ['harbour.txt', 'notes.txt']]);

  await page.getByRole('link', { name: 'Recent' }).click();
  await page.getByRole('list', { name: 'Recent' }).getByRole('link', { name: 'harbour.txt' }).click();
  await page.getByRole('dialog', { name: 'harbour.txt' }).waitFor();
  await page.keyboard.press('Escape');
  await page.waitForURL('/recent');
});

test('a search without results says that new scans take a while', async () => {
  await visit('/search?q=quetzalcoatl');
  await page.getByRole('heading', { name: 'No results' }).waitFor();
  await page.getByText('above all scans, can take a while').waitFor();
});
