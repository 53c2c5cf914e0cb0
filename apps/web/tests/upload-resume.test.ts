import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './browser';
import type { Space } from './cluster/space';
import { cluster, files, page, setUpCluster } from './stage';

/** Uploads interrupted by closing the page. */
let home: Space;

setUpCluster((cluster) => {
  home = cluster.addPerson('ann', 'Ann Lee').home;
  cluster.addPerson('bob', 'Bob');
});
beforeEach(async () => {
  page.on('dialog', (dialog) => void dialog.accept());
  await page.goto('/');
  await signIn(page, 'ann');
  await page.getByText('This folder is empty').waitFor();
});

function write(name: string, bytes: Buffer): string {
  writeFileSync(join(files, name), bytes);
  return join(files, name);
}

const choose = (...paths: string[]) => page.getByLabel('Files to upload').setInputFiles(paths);
const bytesOf = (name: string) => home.mustFind([name]).versions[0]?.bytes;

/** Counts the persisted uploads, and those stored with their file. */
function countSaved(): Promise<[number, number]> {
  return page.evaluate(async () => {
    const done = <T>(request: IDBRequest<T>) =>
      new Promise<T>((done) => (request.onsuccess = () => done(request.result)));
    const transaction = (await done(indexedDB.open('cloudsync.uploads'))).transaction(['facts', 'files']);
    return [
      await done(transaction.objectStore('facts').count()),
      await done(transaction.objectStore('files').count()),
    ];
  });
}

/** An upload is persisted only after it has been pending briefly. */
async function expectSaved(counts: [number, number]) {
  await expect.poll(countSaved, { timeout: 15_000 }).toEqual(counts);
}

test('an upload resumes automatically where it stopped', async () => {
  const bytes = randomBytes(20e6);
  const stalled = cluster.stall('PATCH /uploads', 8e6);
  await choose(write('film.mp4', bytes));
  await stalled;
  await expectSaved([1, 1]);
  await page.reload();
  await page.getByText('1 file uploaded').waitFor();
  expect(bytesOf('film.mp4')?.equals(bytes)).toBe(true);
  expect(home.mustFind(['film.mp4']).versions).toHaveLength(1);
  expect(cluster.received).toBe(bytes.length);
  await expectSaved([0, 0]);
});

test('a file too large to persist resumes when it is selected again', async () => {
  const bytes = randomBytes(80e6);
  const stalled = cluster.stall('PATCH /uploads', 40e6);
  const path = write('film.mp4', bytes);
  await choose(path);
  await stalled;
  await expectSaved([1, 0]);
  await page.reload();
  await page.getByText(/Resumes at 5\d%/).waitFor();
  await screenshot(page, 'choose again');
  await expectAccessible(page);
  await choose(path);
  await page.getByText('1 file uploaded').waitFor();
  expect(bytesOf('film.mp4')?.equals(bytes)).toBe(true);
  expect(cluster.received).toBe(bytes.length);
});

test('an upload whose response was lost is not stored twice', async () => {
  const bytes = randomBytes(300_000);
  const stalled = cluster.stall('PUT /content', 1);
  await choose(write('photo.jpg', bytes));
  await stalled;
  home.write(['photo.jpg'], bytes, 'ann');
  await expectSaved([1, 1]);
  await page.reload();
  await page.getByText('1 file uploaded').waitFor();
  expect(home.mustFind(['photo.jpg']).versions).toHaveLength(1);
});

test('unfinished uploads are private, and signing out clears them', async () => {
  const stalled = cluster.stall('POST /content/batch', 1);
  await choose(write('a', Buffer.from('a')), write('b', Buffer.from('b')));
  await stalled;
  await expectSaved([2, 2]);
  const [cookie = ''] = cluster.sessions.keys();
  cluster.sessions.set(cookie, 'bob');
  await page.reload();
  await page.getByText('This folder is empty').waitFor();
  await expectSaved([2, 2]);
  expect(await page.getByRole('region', { name: 'Uploads' }).count()).toBe(0);

  cluster.sessions.set(cookie, 'ann');
  const again = cluster.stall('POST /content/batch', 1);
  await page.reload();
  await again;
  await page.keyboard.press('Control+K');
  await page.keyboard.type('Sign out');
  await page.keyboard.press('Enter');
  await page.getByLabel('Password').waitFor();
  await expectSaved([0, 0]);
});
