import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { Api } from './support/api';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { holdNext } from './support/routes';
import { waitUntilSignedOut } from './support/sign-out';
import { cluster, files, page, setUpStage } from './support/stage';
import { countUploaded } from './support/uploads';

/** Uploads interrupted by closing the page. */
let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  page.on('dialog', (dialog) => void dialog.accept());
  await page.goto('/');
  await signIn(page, ann.login);
  await page.getByText('This folder is empty').waitFor();
});

function write(name: string, bytes: Buffer): string {
  writeFileSync(join(files, name), bytes);
  return join(files, name);
}

const choose = (...paths: string[]) => page.getByLabel('Files to upload').setInputFiles(paths);
const bytesOf = (name: string) => ann.home.read(`/${name}`);

/** Uploads a file, of which only `sent` reaches the server. The page gets no answer. */
async function sendOnly(sent: Buffer, path: string, line: RegExp) {
  const { held } = await holdNext(page, line);
  await choose(path);
  const response = await (await held).fetch({ postData: sent, timeout: 0 });
  expect(response.ok()).toBe(true);
}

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
  await expect.poll(countSaved).toEqual(counts);
}

test('an upload resumes automatically where it stopped', async () => {
  const bytes = randomBytes(20e6);
  const uploaded = countUploaded(page);
  await sendOnly(bytes.subarray(0, 8e6), write('film.mp4', bytes), /^PATCH /);
  await expectSaved([1, 1]);
  await page.reload();
  await page.getByText('1 file uploaded').waitFor();
  expect((await bytesOf('film.mp4')).equals(bytes)).toBe(true);
  expect(await ann.home.versions('/film.mp4')).toHaveLength(1);
  expect(uploaded()).toBe(bytes.length - 8e6);
  await expectSaved([0, 0]);
});

test('a file too large to persist resumes when it is selected again', async () => {
  const bytes = randomBytes(80e6);
  const uploaded = countUploaded(page);
  const path = write('film.mp4', bytes);
  await sendOnly(bytes.subarray(0, 40e6), path, /^PATCH /);
  await expectSaved([1, 0]);
  await page.reload();
  await page.getByText(/Resumes at 5\d%/).waitFor();
  await screenshot(page, 'choose again');
  await expectAccessible(page);
  await choose(path);
  await page.getByText('1 file uploaded').waitFor();
  expect((await bytesOf('film.mp4')).equals(bytes)).toBe(true);
  expect(uploaded()).toBe(bytes.length - 40e6);
});

test('an upload whose response was lost is not stored twice', async () => {
  const bytes = randomBytes(300_000);
  await sendOnly(bytes, write('photo.jpg', bytes), /^PUT \/content/);
  await expectSaved([1, 1]);
  await page.reload();
  await page.getByText('1 file uploaded').waitFor();
  expect(await ann.home.versions('/photo.jpg')).toHaveLength(1);
});

test('unfinished uploads are private, and signing out clears them', async () => {
  const bob = await cluster.addPerson('bob');
  const first = await holdNext(page, /^POST \/content\/batch/);
  await choose(write('a', Buffer.from('a')), write('b', Buffer.from('b')));
  await first.held;
  await expectSaved([2, 2]);
  const session = await Api.of(page);
  await bob.api.lendTo(page);
  await page.reload();
  await page.getByText('This folder is empty').waitFor();
  await expectSaved([2, 2]);
  expect(await page.getByRole('region', { name: 'Uploads' }).count()).toBe(0);

  await session.lendTo(page);
  const again = await holdNext(page, /^POST \/content\/batch/);
  await page.reload();
  await again.held;
  await page.keyboard.press('Control+K');
  await page.keyboard.type('Sign out');
  await page.keyboard.press('Enter');
  const question = page.getByRole('dialog', { name: 'You are still signed in' });
  await question.getByText('“a”, “b”').waitFor();
  await question.getByRole('button', { name: 'Discard and sign out' }).click();
  await waitUntilSignedOut(page);
  await expectSaved([0, 0]);
});

test('signing out waits for an upload', async () => {
  const first = await holdNext(page, /^POST \/content\/batch/);
  await choose(write('a', Buffer.from('a')), write('b', Buffer.from('b')));
  await first.held;
  await page.locator('button.me').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.getByRole('dialog', { name: 'You are still signed in' }).getByText('“a”, “b”').waitFor();
  await (await first.held).continue();
  await waitUntilSignedOut(page);
  expect(await ann.home.names('/')).toEqual(['a', 'b']);
});

test("signing out keeps another person's unfinished uploads", async () => {
  const bob = await cluster.addPerson('bob');
  const first = await holdNext(page, /^POST \/content\/batch/);
  await choose(write('a', Buffer.from('a')), write('b', Buffer.from('b')));
  await first.held;
  await expectSaved([2, 2]);
  await bob.api.lendTo(page);
  await page.reload();
  await page.getByText('This folder is empty').waitFor();
  await page.locator('button.me').click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await waitUntilSignedOut(page);
  await expectSaved([2, 2]);
});
