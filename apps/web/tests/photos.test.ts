import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectAccessible, screenshot } from './support/browser';
import { openInstalled, PHONE, pinch, swipe, waitForDates } from './support/phone';
import { holdNext } from './support/routes';
import { dated, png } from './support/samples';
import { cluster, files, page, reopen, setUpStage } from './support/stage';

setUpStage(PHONE);

const photo = (day: string, size = 0) =>
  dated(png(120, 90, size % 60), new Date(`${day}T12:00Z`), randomBytes(size));
const tile = (name: string) => page.getByRole('link', { name, exact: true });
const heading = (name: string) => page.getByRole('heading', { name, exact: true });
const timeline = () => page.getByRole('region', { name: 'Timeline' });

async function choose(contents: Record<string, Buffer>) {
  for (const [name, content] of Object.entries(contents)) writeFileSync(join(files, name), content);
  await page
    .getByLabel('Photos to back up')
    .setInputFiles(Object.keys(contents).map((name) => join(files, name)));
}

test('the timeline is ordered by date taken, and is moved through by month, pinch and swipe', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/A', '/B', '/Many');
  await home.write('/B/newest.png', photo('2025-03-20', 1));
  await home.write('/A/second.png', photo('2025-03-10', 20));
  await home.write('/oldest.png', photo('2009-01-01', 40));
  await home.write('/Many/0.png', photo('2020-06-01', 55));
  await home.copy('/Many/0.png', ...Array.from({ length: 299 }, (_, at) => `/Many/${at + 1}.png`));
  await waitForDates(api);
  await openInstalled(page, api);
  await page.getByRole('link', { name: 'Photos' }).tap();
  await tile('newest.png').locator('img').waitFor();
  await heading('March 2025').waitFor();
  await page.getByText('303 items').waitFor();
  expect(await page.locator('.photo').count()).toBeLessThan(60);
  await screenshot(page, 'timeline');
  await expectAccessible(page);

  await tile('newest.png').tap();
  await page.getByRole('img', { name: 'newest.png' }).waitFor();
  await swipe(page.locator('.preview-stage'), -200);
  await page.getByRole('img', { name: 'second.png' }).waitFor();
  await page.getByText('10 Mar 2025 · 2 of 303').waitFor();
  await screenshot(page, 'photo-date');
  await pinch(page.locator('.picture'), [30, 60, 90]);
  await page.locator('.picture[data-moves]').waitFor();
  await page.goBack();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  expect(new URL(page.url()).pathname).toBe('/photos');

  const side = async () => (await tile('newest.png').boundingBox())?.width;
  await pinch(timeline(), [40, 50, 60]);
  await expect.poll(side).toBe(130);
  await pinch(timeline(), [150, 130, 100, 70]);
  await expect.poll(side).toBe(65);

  await page.getByLabel('Go to month').selectOption('January 2009');
  await tile('oldest.png').waitFor();
  await tile('Files').tap();
  await page.getByRole('row', { name: 'Many' }).waitFor();
  await page.goBack();
  await tile('oldest.png').tap();
  await page.getByRole('button', { name: 'More file options' }).tap();
  await page.getByRole('menuitem', { name: 'Delete' }).tap();
  await page.getByText('302 of 302').waitFor();
  await page.getByRole('button', { name: 'Back to photos' }).tap();
  await heading('January 2009').waitFor({ state: 'detached' });
});

test('a backup skips what is stored under any name, and keeps a new photo with a used name', async () => {
  const { api, home } = await cluster.addPerson('ann');
  // One inline file, one of a few chunks, and one whose chunks need a tree.
  const [small, medium, large] = [photo('2024-01-01'), photo('2024-02-01', 3e6), photo('2024-03-01', 40e6)];
  await home.mkdir('/Sorted', '/Photos');
  for (const [at, content] of [small, medium, large].entries())
    await home.write(`/Sorted/${at}.png`, content);
  await home.write('/Photos/IMG_4.png', photo('2015-01-01'));
  await waitForDates(api);
  await openInstalled(page, api, '/photos');
  const [fresh, edited] = [photo('2024-04-01', 500_000), Buffer.concat([medium, Buffer.from('x')])];
  const roll = {
    'IMG_1.png': small,
    'IMG_2.png': medium,
    'IMG_3.png': large,
    'IMG_4.png': fresh,
    'IMG_5.png': fresh,
    'IMG_6.png': edited,
  };
  await choose(roll);
  await page.getByText('New: 2 · Duplicates skipped: 4').waitFor();
  await page.getByText('2 files uploaded').waitFor();
  await screenshot(page, 'backup');
  expect(await home.names('/Photos')).toEqual(['IMG_4 (2).png', 'IMG_4.png', 'IMG_6.png']);
  expect((await home.read('/Photos/IMG_4 (2).png')).equals(fresh)).toBe(true);
  await heading('April 2024').waitFor();

  const uploads: string[] = [];
  page.on('request', (request) => /\/(content|uploads)\b/.test(request.url()) && uploads.push(request.url()));
  await choose(roll);
  await page.getByText('Duplicates skipped: 6').waitFor();
  expect(uploads).toEqual([]);
});

test('a viewer sees the timeline of a shared folder, without a backup into it', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Trip/Day 1');
  await ann.home.write('/Trip/Day 1/beach.png', photo('2022-08-01'));
  const ns = await ann.home.share('/Trip', { [bob.login]: 'viewer' });
  await openInstalled(page, bob.api, `/shared/${ns}`);
  await page.getByRole('button', { name: 'More folder options' }).tap();
  await page.getByRole('menuitem', { name: 'Photos in this folder' }).tap();
  await heading('August 2022').waitFor();
  await heading('Photos in Trip').waitFor();
  expect(await page.getByRole('button', { name: 'Back up photos' }).count()).toBe(0);
  await tile('beach.png').tap();
  await page.getByRole('img', { name: 'beach.png' }).waitFor();
});

test('a backup into an album adds a photo that is stored elsewhere', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Album');
  await home.write('/a.png', photo('2024-01-01'));
  await waitForDates(api);
  await openInstalled(page, api, '/photos/files/Album');
  await choose({ 'a.png': photo('2024-01-01') });
  await page.getByText('1 file uploaded').waitFor();
  expect(await home.names('/Album')).toEqual(['a.png']);
});

test('a backup that the closing of the app interrupts is reported at the next start', async () => {
  await openInstalled(page, (await cluster.addPerson('ann')).api, '/photos');
  await page.route('**/photos/stored', (route) => route.abort());
  await choose({ 'a.png': photo('2024-01-01'), 'b.png': photo('2024-01-02') });
  await page.getByText('2 files left to check').waitFor();
  const next = await page.context().newPage();
  await page.close();
  await next.goto('/files');
  await next.getByText('2 files not backed up: choose them again').waitFor();
});

test('without a connection the timeline says so, also while it tries again, and then returns', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/coast.png', photo('2025-03-20'));
  await waitForDates(api);
  await reopen({ ...PHONE, serviceWorkers: 'block' });
  await api.lendTo(page);
  await page.route('**/api/v1/photos?*', (route) => route.abort());
  await page.goto('/photos');
  const failure = page.getByRole('alert').getByText('The server cannot be reached.');
  await failure.waitFor();
  const { held } = await holdNext(page, /^GET \/photos/);
  const request = await held;
  expect(await failure.count()).toBe(1);
  await request.abort();
  await page.unrouteAll();
  await tile('coast.png').waitFor();
});
