import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { FileConflict } from '../src/api/types';
import { expectAccessible, screenshot, signIn } from './browser';
import { page, setUpCluster } from './stage';

const NAME = '<img src=x>.bin';

setUpCluster((cluster) => {
  const { home } = cluster.addPerson('ann', 'Ann Lee');
  home.mkdir(['.cloudsync', 'conflicts'], true);
  home.write(['.cloudsync', 'conflicts', '7-ab'], Buffer.from('mine'), 'ann', 1000);
  home.write([NAME], Buffer.from('theirs'), 'ann', 2000);
});

const side = (path: string) => ({ ns: 'home', path, version: 1, size: 4, modified: 1000 });

/** Serves three conflicts, opens their screen and returns the choices that the page sends. */
async function openConflicts(): Promise<unknown[]> {
  const choices: unknown[] = [];
  let conflicts: FileConflict[] = [`/${NAME}`, '/b.bin', '/gone.bin'].map((path) => ({
    id: path,
    path,
    device: 'laptop',
    time: 3000,
    mine: side('/.cloudsync/conflicts/7-ab'),
    theirs: path === '/gone.bin' ? null : side(path),
  }));
  await page.route('**/api/v1/conflicts', (route) => {
    if (route.request().method() === 'GET') return route.fulfill({ json: { conflicts } });
    const choice = route.request().postDataJSON() as { id: string };
    choices.push(choice);
    conflicts = conflicts.filter(({ id }) => id !== choice.id);
    return route.fulfill({ json: { path: choice.id } });
  });
  await page.goto('/conflicts');
  await signIn(page, 'ann');
  await page.getByRole('heading', { name: `/${NAME}` }).waitFor();
  return choices;
}

test('each conflict is resolved with the version that was shown', async () => {
  const choices = await openConflicts();
  await expectAccessible(page);
  await screenshot(page, 'sync-conflicts');
  for (const [path, name] of [
    [`/${NAME}`, 'Keep mine'],
    ['/b.bin', 'Keep both'],
    ['/gone.bin', 'Keep theirs'],
  ] as const) {
    const card = page.getByRole('listitem').filter({ has: page.getByRole('heading', { name: path }) });
    expect(await card.getByRole('button', { name: 'Keep both' }).count()).toBe(path === '/gone.bin' ? 0 : 1);
    await card.getByRole('button', { name }).click();
    await card.waitFor({ state: 'detached' });
  }
  await page.getByText('No conflicts').waitFor();
  expect(choices).toEqual([
    { id: `/${NAME}`, keep: 'mine', version: 1 },
    { id: '/b.bin', keep: 'both', version: 1 },
    { id: '/gone.bin', keep: 'theirs' },
  ]);
});

test('either side can be downloaded', async () => {
  await openConflicts();
  for (const which of ['mine', 'theirs']) {
    const download = page.waitForEvent('download');
    await page
      .getByRole('link', { name: `Download ${which}` })
      .first()
      .click();
    expect(readFileSync(await (await download).path(), 'utf8')).toBe(which);
  }
});

test('the file list hides the directory of conflict records', async () => {
  await page.goto('/files');
  await signIn(page, 'ann');
  await page.getByText(NAME).waitFor();
  expect(await page.getByText('.cloudsync').count()).toBe(0);
});
