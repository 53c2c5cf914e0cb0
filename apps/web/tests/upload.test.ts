import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { dropPaths, expectAccessible, screenshot, signIn } from './browser';
import type { Space } from './cluster/space';
import { cluster, files, page, setUpCluster } from './stage';

let home: Space;

setUpCluster((cluster) => {
  home = cluster.addPerson('ann', 'Ann Lee').home;
});
beforeEach(async () => {
  await page.goto('/');
  await signIn(page, 'ann');
  await page.getByText('This folder is empty').waitFor();
});

function write(...names: string[]): string[] {
  return names.map((name) => {
    writeFileSync(join(files, name), `new ${name}`);
    return join(files, name);
  });
}

const textOf = (...names: string[]) => home.mustFind(names).versions[0]?.bytes.toString();
const answer = (name: string) => page.getByRole('group').getByRole('button', { name }).click();

test('a tree of 200 files and an empty folder are uploaded intact', async () => {
  const trip = join(files, 'trip');
  mkdirSync(join(trip, 'nothing yet'), { recursive: true });
  for (let number = 0; number < 200; number++) {
    const folder = join(trip, `day ${number % 7}`, number % 2 === 0 ? 'photos' : '');
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, `${number}.txt`), String(number));
  }
  await dropPaths(page, [trip]);
  await page.getByText('Uploading').waitFor();
  await screenshot(page, 'uploading');
  await page.getByText('201 files uploaded').waitFor({ timeout: 50_000 });
  expect(textOf('trip', 'day 2', 'photos', '198.txt')).toBe('198');
  expect(textOf('trip', 'day 3', '199.txt')).toBe('199');
  expect(home.mustFind(['trip', 'nothing yet']).kind).toBe('dir');
  await page.getByRole('row', { name: 'trip' }).waitFor();
  await expectAccessible(page);
});

test('a name conflict prompts the user', async () => {
  for (const name of ['a', 'b', 'c', 'd']) home.write([name], Buffer.from(`old ${name}`), 'ann');
  await dropPaths(page, write('a', 'b', 'c', 'd', 'e'));
  await page.getByText('3 more so far').waitFor();
  await screenshot(page, 'taken');
  await expectAccessible(page);
  await answer('Replace');
  await answer('Keep both');
  await page.getByRole('checkbox').check();
  await answer('Skip');
  await page.getByText('3 files uploaded').waitFor();
  expect(['a', 'b', 'b (2)', 'c', 'd', 'e'].map((name) => textOf(name))).toEqual([
    'new a',
    'old b',
    'new b',
    'old c',
    'old d',
    'new e',
  ]);
  expect(home.mustFind(['a']).versions).toHaveLength(2);
});

test('a failed upload says why and is retried', async () => {
  cluster.refuse('PUT /content /b', 'no_room');
  await dropPaths(page, write('a', 'b', 'c'));
  await page.getByText('1 file not uploaded').waitFor();
  await page.getByText('refused: no_room').waitFor();
  await screenshot(page, 'failed');
  await page.getByRole('button', { name: 'Retry 1 file' }).click();
  await page.getByText('3 files uploaded').waitFor();
  expect(textOf('b')).toBe('new b');
});

test('small files are batched, whatever their names, including through a link', async () => {
  const names = ['Überraschung.txt', '写真 1.txt', 'صورة.txt', 'a+b %20&c.txt', 'e\u0301.txt', '🎉'];
  writeFileSync(join(files, 'empty'), '');
  await dropPaths(page, [...write(...names), join(files, 'empty')]);
  await page.getByText('7 files uploaded').waitFor();
  expect(names.map((name) => textOf(name))).toEqual(names.map((name) => `new ${name}`));
  expect(textOf('empty')).toBe('');

  home.mkdir(['for guests'], false);
  cluster.links.push({
    ...{ id: 'in', token: 'letmein', space: home, names: ['for guests'], role: 'uploader', by: 'ann' },
    ...{ password: undefined, created: 0, expires: null, download_limit: null, download_count: 0, uses: [] },
  });
  await page.goto('/s/letmein');
  await page.getByText('You can add files here').waitFor();
  await dropPaths(page, write('one', 'two'));
  await page.getByText('2 files uploaded').waitFor();
  expect(textOf('for guests', 'two')).toBe('new two');
  expect(cluster.requestLog.filter((line) => line.includes('/content'))).toEqual([
    'POST /content/batch ',
    'POST /link/letmein/content/batch ',
  ]);
});

test('a file deleted after being selected blocks no others', async () => {
  for (const name of ['a', 'b']) home.write([name], Buffer.from(`old ${name}`), 'ann');
  await dropPaths(page, write('a', 'b'));
  await page.getByText('1 more so far').waitFor();
  rmSync(join(files, 'a'));
  await page.getByRole('checkbox').check();
  await answer('Replace');
  await page.getByText('This file has changed or is missing. Choose it again.').waitFor();
  await page.getByText('1 file not uploaded').waitFor();
  expect(['a', 'b'].map((name) => textOf(name))).toEqual(['old a', 'new b']);
});

test('leaving asks for confirmation if it would end an upload', async () => {
  // Simulate a browser without persistent storage.
  await page.addInitScript(() => Object.defineProperty(window, 'indexedDB', { value: undefined }));
  await page.reload();
  const [file = ''] = write('a');
  home.write(['a'], Buffer.from('old'), 'ann');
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
