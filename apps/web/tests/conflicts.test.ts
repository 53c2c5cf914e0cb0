import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import type { ConflictListing } from '../src/api/schema';
import { expectAccessible, PASSWORD, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { Program } from './support/program';
import { cluster, files, page, setUpStage } from './support/stage';

const NAME = '<img src=x>.bin';
const NAMES = [NAME, 'b.bin', 'gone.bin'];

let ann: Person;

setUpStage();

// A laptop syncs three files, and its edits lose to others. One of the files is then deleted.
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  const laptop = new Program(cluster.program.binary, files);
  const login = ['login', ann.login, '--device', 'laptop', '--cluster', await cluster.connectionString()];
  await laptop.run([...login, '--password-stdin'], PASSWORD);
  const folder = join(files, 'synced');
  mkdirSync(folder);
  for (const name of NAMES) await ann.home.write(`/${name}`, 'first');
  await laptop.run(['sync', '--once', folder]);
  for (const name of NAMES) {
    writeFileSync(join(folder, name), 'mine');
    await ann.home.write(`/${name}`, 'theirs');
  }
  await expect(laptop.run(['sync', '--once', folder])).rejects.toMatchObject({ code: 1 });
  await ann.home.remove('/gone.bin');
});

async function openConflicts() {
  await page.goto('/conflicts');
  await signIn(page, ann.login);
  await page.getByRole('heading', { name: `/${NAME}` }).waitFor();
}

test('each conflict is resolved with the version that was shown', async () => {
  const [first, second, third] = (await ann.api.get<ConflictListing>('/conflicts')).conflicts;
  const choices: unknown[] = [];
  page.on('request', (request) => {
    if (request.method() === 'POST' && request.url().endsWith('/conflicts'))
      choices.push(request.postDataJSON());
  });
  await openConflicts();
  await expect
    .poll(() => page.getByRole('group', { name: 'Current version' }).getByText('Ann Lee').count())
    .toBe(2);
  await expectAccessible(page);
  await screenshot(page, 'sync-conflicts');
  await page.getByRole('link', { name: 'Conflicts 3' }).waitFor();
  for (const [path, side, name] of [
    [`/${NAME}`, 'Version from laptop', 'Keep this version'],
    ['/b.bin', undefined, 'Keep both'],
    ['/gone.bin', 'Current version', 'Leave it deleted'],
  ] as const) {
    const card = page.getByRole('listitem').filter({ has: page.getByRole('heading', { name: path }) });
    expect(await card.getByRole('button', { name: 'Keep both' }).count()).toBe(path === '/gone.bin' ? 0 : 1);
    await (side ? card.getByRole('group', { name: side }) : card).getByRole('button', { name }).click();
    await card.waitFor({ state: 'detached' });
  }
  await page.getByText('No conflicts').waitFor();
  await page.getByRole('link', { name: 'Conflicts', exact: true }).waitFor();
  expect(choices).toEqual([
    { id: first?.id, keep: 'mine', version: (await ann.home.versions(`/${NAME}`))[1]?.version },
    { id: second?.id, keep: 'both', version: (await ann.home.entry('/b.bin')).version },
    { id: third?.id, keep: 'theirs' },
  ]);
  expect([await ann.home.text(`/${NAME}`), await ann.home.text('/b.bin')]).toEqual(['mine', 'theirs']);
});

test('the sides can be downloaded and compared', async () => {
  await openConflicts();
  for (const [name, which] of [
    ['Version from laptop', 'mine'],
    ['Current version', 'theirs'],
  ]) {
    const download = page.waitForEvent('download');
    await page.getByRole('group', { name }).getByRole('button', { name: 'Download' }).first().click();
    expect(readFileSync(await (await download).path(), 'utf8')).toBe(which);
  }
  await page.getByRole('button', { name: 'Compare' }).first().click();
  await expect.poll(() => page.getByLabel('Before').textContent()).toBe('theirs');
  expect(await page.getByLabel('After').textContent()).toBe('mine');
  await screenshot(page, 'sync-conflicts-compared');
  await expectAccessible(page);
  await page.keyboard.press('Escape');
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'sync-conflicts-phone');
});

test('conflicts are no files', async () => {
  expect(await ann.home.names('/')).not.toContain('.cloudsync');
  await page.goto('/files');
  await signIn(page, ann.login);
  await page.getByText(NAME).waitFor();
  expect(await page.getByText('.cloudsync').count()).toBe(0);
});
