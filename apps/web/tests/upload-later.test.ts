/** An upload that is sent later lands where its author meant it to, or waits for them. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { dropPaths } from './support/browser';
import type { Person } from './support/cluster';
import { holdNext } from './support/routes';
import { cluster, files, page, setUpStage } from './support/stage';
import { storedFileCount } from './support/uploads';

let ann: Person;
let bob: Person;
let ns: string;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  bob = await cluster.addPerson('bob');
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/budget.md', 'first');
  ns = await ann.home.share('/Team', { [bob.login]: 'editor' });
  page.on('dialog', (dialog) => void dialog.accept());
  await bob.api.lendTo(page);
  await page.goto(`/shared/${ns}`);
  await page.getByRole('row', { name: /budget/ }).waitFor();
});

function write(name: string): string {
  writeFileSync(join(files, name), 'from Bob');
  return join(files, name);
}

const click = (name: string) =>
  page.getByRole('region', { name: 'Uploads' }).getByRole('button', { name }).click();

test('a refused upload waits, also after a reload, and asks again about a file that has changed', async () => {
  await ann.api.post('/locks', { path: '/Team/budget.md' });
  await page.getByLabel('Files to upload').setInputFiles(write('budget.md'));
  await click('Replace');
  await page.getByText('“Ann Lee” has locked this').waitFor();
  await expect.poll(() => storedFileCount(page)).toBe(1);
  await ann.home.write('/Team/budget.md', 'newer');
  await ann.api.send('DELETE', '/locks?path=/Team/budget.md');
  await page.reload();
  await click('Retry 1 file');
  await page.getByText('has changed since you chose to replace it').waitFor();
  expect(await ann.home.text('/Team/budget.md')).toBe('newer');
  await click('Replace');
  await expect.poll(() => ann.home.text('/Team/budget.md')).toBe('from Bob');
});

test('files follow their folder, and do not enter another of its name', async () => {
  mkdirSync(join(files, 'many'));
  for (const name of ['many/a', 'many/b']) write(name);
  const { held } = await holdNext(page, /^POST \/content\/batch/);
  await dropPaths(page, [join(files, 'many')]);
  const request = await held;
  await ann.home.move('/Team/many', '/Team/Holiday');
  await ann.home.mkdir('/Team/many');
  await request.continue();
  await page.getByText('2 files uploaded').waitFor();
  expect([await ann.home.names('/Team/Holiday'), await ann.home.names('/Team/many')]).toEqual([
    ['a', 'b'],
    [],
  ]);
});

test('what was queued under an access that has ended is sent only on request', async () => {
  const { held } = await holdNext(page, /^PUT \/content/);
  await page.getByLabel('Files to upload').setInputFiles(write('late.txt'));
  const request = await held;
  await ann.api.post('/access', { ns, changes: [{ who: bob.login, role: null }] });
  await page.getByRole('heading', { name: 'You no longer have access' }).waitFor();
  expect(await page.getByRole('row', { name: /budget/ }).count()).toBe(0);
  expect(await page.getByRole('button', { name: /^(Share this folder|New folder|Upload)$/ }).count()).toBe(0);
  await ann.home.share('/Team', { [bob.login]: 'editor' });
  await request.continue();
  await page.getByText('Your access to its folder has ended since').waitFor();
  expect(await ann.home.names('/Team')).toEqual(['budget.md']);
  await click('Retry 1 file');
  await expect.poll(() => ann.home.names('/Team')).toEqual(['budget.md', 'late.txt']);
});
