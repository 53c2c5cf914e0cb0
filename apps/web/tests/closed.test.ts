/** Folders that are closed to the viewer. */
import { expect, test } from 'vitest';
import { cluster, page, setUpStage } from './support/stage';

setUpStage();

test('a folder that is closed leaves an open page, and is listed with a lock and no actions', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Team/Pay');
  await ann.home.write('/Team/Pay/salaries.txt', 'secret');
  const team = await ann.home.share('/Team', { [bob.login]: 'editor' });
  const { ns } = await ann.api.post<{ ns: string }>('/shares', { path: '/Team/Pay' });
  await bob.api.lendTo(page);
  await page.goto(`/shared/${team}/Pay`);
  await page.getByRole('row', { name: /salaries/ }).waitFor();
  await ann.api.post('/access', { ns, changes: [], closed: true });
  const ended = page.getByRole('heading', { name: 'This folder is closed' });
  await ended.waitFor();
  expect(await page.getByText('salaries').count()).toBe(0);
  await page.reload();
  await ended.waitFor();
  await page.getByText(/Ask ann.* for access/i).waitFor();
  expect(await page.getByRole('button', { name: /Try again|^Share$/ }).count()).toBe(0);

  await page.goto(`/shared/${team}`);
  const row = page.getByRole('row', { name: /Pay/ });
  await row.getByRole('img', { name: 'Closed to you' }).waitFor();
  await row.click({ button: 'right' });
  expect(await page.getByRole('menuitem').count()).toBe(0);
  expect(await row.innerText()).not.toMatch(/\d B/);
});

test("a team's manager arranges a closed folder from outside, and adds himself", async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  const name = cluster.unique('Team');
  await cluster.program.run([
    'admin',
    'team',
    'create',
    name,
    '--manager',
    ann.login,
    '--manager',
    bob.login,
  ]);
  for (const { api } of [ann, bob])
    await expect.poll(() => api.get('/entry', { path: `/${name}` })).toBeDefined();
  await ann.home.mkdir(`/${name}/Pay`);
  await ann.home.write(`/${name}/Pay/salaries.txt`, 'secret');
  const { ns } = await ann.api.post<{ ns: string }>('/shares', { path: `/${name}/Pay` });
  await ann.api.post('/access', { ns, changes: [{ who: ann.login, role: 'manager' }], closed: true });
  await bob.api.lendTo(page);
  await page.goto(`/files/${name}`);
  await page.getByRole('row', { name: /Pay/ }).getByRole('button').click();
  await expect
    .poll(() => page.getByRole('menuitem').allInnerTexts())
    .toEqual(['Share', 'Rename', 'Move', 'Delete'].map((label): unknown => expect.stringContaining(label)));
  await page.getByRole('menuitem', { name: 'Rename' }).click();
  await page.getByRole('dialog').getByRole('textbox').fill('Wages');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await page.getByRole('row', { name: /Wages/ }).waitFor();

  await page.goto(`/files/${name}/Wages`);
  await page.getByRole('heading', { name: 'This folder is closed' }).waitFor();
  await page.getByRole('button', { name: 'Share', exact: true }).click();
  await page.getByRole('button', { name: 'Add me' }).click();
  await page.getByRole('heading', { name: 'Links' }).waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('row', { name: /salaries/ }).waitFor();
});

test('the Share dialog names those who reach only something inside', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Work/Plans');
  await ann.home.share('/Work/Plans', { [bob.login]: 'viewer' });
  await ann.api.lendTo(page);
  await page.goto('/files/Work');
  await page.getByRole('button', { name: 'Share this folder' }).click();
  await page.getByText('Access only to something inside (1)').click();
  await page.getByRole('listitem').filter({ hasText: bob.login }).getByText('Plans').waitFor();
});
