import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { dragPaths, dropPaths, expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { holdNext, logRequests } from './support/routes';
import { cluster, files, page, reopen, setUpStage } from './support/stage';
import type { Tree } from './support/tree';

let ann: Person;
let home: Tree;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  home = ann.home;
  await page.goto('/');
  await signIn(page, ann.login);
  await page.getByText('This folder is empty').waitFor();
});

function write(...names: string[]): string[] {
  return names.map((name) => {
    writeFileSync(join(files, name), `new ${name}`);
    return join(files, name);
  });
}

const textOf = (...names: string[]) => home.text(`/${names.join('/')}`);
const textsOf = (names: string[]) => Promise.all(names.map((name) => textOf(name)));
const answer = (name: string) => page.getByRole('group').getByRole('button', { name }).click();

test('a tree of 200 files and an empty folder are uploaded intact', async () => {
  const trip = join(files, 'trip');
  mkdirSync(join(trip, 'nothing yet'), { recursive: true });
  for (let number = 0; number < 200; number++) {
    const folder = join(trip, `day ${number % 7}`, number % 2 === 0 ? 'photos' : '');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, `${number}.txt`), String(number));
  }
  const { held } = await holdNext(page, /^POST \/content\/batch/);
  await dropPaths(page, [trip]);
  await page.getByText('Uploading').waitFor();
  await screenshot(page, 'uploading');
  await (await held).continue();
  await page.getByText('201 files uploaded').waitFor({ timeout: 120_000 });
  expect(await textOf('trip', 'day 2', 'photos', '198.txt')).toBe('198');
  expect(await textOf('trip', 'day 3', '199.txt')).toBe('199');
  expect((await home.entry('/trip/nothing yet')).kind).toBe('dir');
  await page.getByRole('row', { name: 'trip' }).waitFor();
  await expectAccessible(page);
});

test('a drop arrives although the folder has changed under the pointer', async () => {
  const drop = await dragPaths(page, write('a'), page.getByText('This folder is empty'));
  await home.write('/b', 'saved meanwhile');
  await page.getByRole('link', { name: 'b', exact: true }).waitFor();
  await drop();
  await page.getByText('1 file uploaded').waitFor();
  expect(await textOf('a')).toBe('new a');
});

test('a name conflict prompts the user', async () => {
  for (const name of ['a', 'b', 'c', 'd']) await home.write(`/${name}`, `old ${name}`);
  await dropPaths(page, write('a', 'b', 'c', 'd', 'e'));
  await page.getByText('3 more so far').waitFor();
  await screenshot(page, 'taken');
  await expectAccessible(page);
  await answer('Replace');
  await answer('Keep both');
  await page.getByRole('checkbox').check();
  await answer('Skip');
  await page.getByText('3 files uploaded').waitFor();
  expect(await textsOf(['a', 'b', 'b (2)', 'c', 'd', 'e'])).toEqual([
    'new a',
    'old b',
    'new b',
    'old c',
    'old d',
    'new e',
  ]);
  expect(await home.versions('/a')).toHaveLength(2);
});

test('a failed upload says why and is retried', async () => {
  const setQuota = (limit: number | null) =>
    cluster.admin.post(`/accounts/${ann.login}`, { change: 'quota', limit });
  await setQuota(100);
  const large = 'b'.repeat(200);
  const paths = write('a', 'b', 'c');
  writeFileSync(join(files, 'b'), large);
  await dropPaths(page, paths);
  await page.getByText('1 file not uploaded').waitFor();
  await page.getByText('the quota leaves').waitFor();
  await screenshot(page, 'failed');
  await setQuota(null);
  await page.getByRole('button', { name: 'Retry 1 file' }).click();
  await page.getByText('3 files uploaded').waitFor();
  expect(await textOf('b')).toBe(large);
});

test('small files are batched, whatever their names, including through a link', async () => {
  const requests = logRequests(page);
  const names = ['Überraschung.txt', '写真 1.txt', 'صورة.txt', 'a+b %20&c.txt', 'e\u0301.txt', '🎉'];
  writeFileSync(join(files, 'empty'), '');
  await dropPaths(page, [...write(...names), join(files, 'empty')]);
  await page.getByText('7 files uploaded').waitFor();
  expect(await textsOf(names)).toEqual(names.map((name) => `new ${name}`));
  expect(await textOf('empty')).toBe('');

  await home.mkdir('/for guests');
  const link = await home.link('/for guests', 'editor');
  await page.goto(link);
  await page.getByText('This folder is empty').waitFor();
  await dropPaths(page, write('one', 'two'));
  await page.getByText('2 files uploaded').waitFor();
  expect(await textOf('for guests', 'two')).toBe('new two');
  expect(requests.filter((line) => line.includes('/content'))).toEqual([
    'POST /content/batch',
    `POST ${link.replace('/s/', '/link/')}/content/batch`,
  ]);
});

test('an upload-only link opens and takes files', async () => {
  await home.mkdir('/inbox');
  await home.write('/inbox/private', 'not for guests');
  const link = await home.link('/inbox', 'uploader');
  await reopen({});
  const opened = page.waitForResponse(`**${link.replace('/s/', '/link/')}`);
  await page.goto(link);
  expect((await opened).status()).toBe(200);
  await page.getByLabel('Your name').fill('Cy');
  // One file and several take different requests.
  await dropPaths(page, write('one'));
  await page.getByText('1 file uploaded').waitFor();
  await page.getByRole('button', { name: 'Close' }).click();
  await dropPaths(page, write('two', 'three'));
  await page.getByText('2 files uploaded').waitFor();
  expect(await textsOf(['inbox/Cy - one', 'inbox/Cy - two', 'inbox/Cy - three'])).toEqual([
    'new one',
    'new two',
    'new three',
  ]);
  expect(await page.getByText('private').count()).toBe(0);
});

test('a file deleted after being selected blocks no others', async () => {
  for (const name of ['a', 'b']) await home.write(`/${name}`, `old ${name}`);
  await dropPaths(page, write('a', 'b'));
  await page.getByText('1 more so far').waitFor();
  rmSync(join(files, 'a'));
  await page.getByRole('checkbox').check();
  await answer('Replace');
  await page.getByText('This file has changed or is missing. Choose it again.').waitFor();
  await page.getByText('1 file not uploaded').waitFor();
  expect(await textsOf(['a', 'b'])).toEqual(['old a', 'new b']);
});

test('leaving asks for confirmation if it would end an upload', async () => {
  // Simulate a browser without persistent storage.
  await page.addInitScript(() => Object.defineProperty(window, 'indexedDB', { value: undefined }));
  await page.reload();
  const [file = ''] = write('a');
  await home.write('/a', 'old');
  await page.getByLabel('Files to upload').setInputFiles(file);
  await page.getByText('already exists in this folder').waitFor();
  const prompt = page.waitForEvent('dialog');
  await page.evaluate(() => setTimeout(() => location.reload()));
  const dialog = await prompt;
  expect(dialog.type()).toBe('beforeunload');
  await dialog.dismiss();
  await answer('Replace');
  await page.getByText('1 file uploaded').waitFor();
});

test('the last row can be scrolled clear of the panel, which is folded on a phone', async () => {
  const many = Array.from({ length: 30 }, (_, at) => ({
    name: `${10 + at}.txt`,
    mimeType: 'text/plain',
    buffer: Buffer.from('a'),
  }));
  const panel = page.getByRole('region', { name: 'Uploads' });
  await page.getByLabel('Files to upload').setInputFiles(many);
  await panel.getByText('30 files uploaded').waitFor();
  await page.locator('[role=grid][aria-rowcount="31"]').waitFor();
  await page.getByRole('grid').evaluate((grid) => grid.scrollTo(0, grid.scrollHeight));
  const last = await page.getByRole('row', { name: '39.txt' }).boundingBox();
  expect((last?.y ?? Infinity) + (last?.height ?? 0)).toBeLessThanOrEqual(
    (await panel.boundingBox())?.y ?? 0,
  );
  await page.setViewportSize({ width: 390, height: 844 });
  await page.reload();
  await page
    .getByLabel('Files to upload')
    .setInputFiles({ name: 'one.txt', mimeType: 'text/plain', buffer: Buffer.from('a') });
  await panel.getByRole('button', { name: 'Show list' }).waitFor();
});

test('choosing a folder says that its empty folders are left out', async () => {
  mkdirSync(join(files, 'Roll/Empty'), { recursive: true });
  writeFileSync(join(files, 'Roll/a.txt'), 'a');
  await page.getByLabel('Folder to upload').setInputFiles(join(files, 'Roll'));
  await page.getByText('Empty folders are left out.').waitFor();
});
