import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './browser';
import { adminStateOf, newAccount } from './cluster/administration';
import { browser, cluster, page, setUpCluster } from './stage';

const DAY = 24 * 60 * 60 * 1000;

setUpCluster((cluster) => {
  cluster.addPerson('ann', 'Ann Lee', { isAdmin: true });
  cluster.addPerson('bob', 'Bob');
  const people: [string, string][] = [
    ['ann', 'Ann Lee'],
    ['bob', 'Bob'],
    ['jorg', 'Jörg Müller'],
    ['noor', 'نور الهدى'],
    ['yuki', '雪 <b>bold</b>'],
    ['long', 'Wolfeschlegelsteinhausenbergerdorff '.repeat(6)],
  ];
  const { accounts } = adminStateOf(cluster);
  people.forEach(([login, name], index) =>
    accounts.push(
      newAccount(login, {
        name,
        email: `${login}@example.org`,
        quota: index % 2 ? 50e9 : null,
        signed_in: Date.now() - index * DAY,
      }),
    ),
  );
});

async function open(address: string, login = 'ann', on = page) {
  await on.goto(`/administration/${address}`);
  await signIn(on, login);
}

const row = (name: string | RegExp) => page.getByRole('row', { name });

test('the cluster overview shows problems and pending work', async () => {
  await open('cluster');
  await page.getByRole('heading', { name: 'All systems operational' }).waitFor();
  await page.getByText('MB/s').first().waitFor();
  await screenshot(page, 'cluster');
  await expectAccessible(page);
  const { overview } = adminStateOf(cluster);
  const [node] = overview.nodes;
  Object.assign(node ?? {}, { is_up: false, problem: 'down' });
  Object.assign(overview.nodes[1]?.disks[0] ?? {}, { problem: 'disk 4 is failing' });
  overview.problems = [
    'node 1 (attic, 10.0.0.1:7400) is down: silent for 12 s',
    'disk 4 on node 2 is failing: replace it',
  ];
  overview.notes = ['12 chunks with shards on spare disks: these are being moved back'];
  await page.getByRole('heading', { name: '2 problems' }).waitFor();
  await page.getByText('silent for 12 s').waitFor();
  await screenshot(page, 'cluster-problems');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'cluster-phone');
  const dark = await openPage(browser, cluster.address, { colorScheme: 'dark' });
  await open('cluster', 'ann', dark);
  await dark.getByText('2 problems').waitFor();
  await screenshot(dark, 'cluster-dark');
  await expectAccessible(dark);
});

test('the cluster page groups nodes by region and shows the background jobs', async () => {
  const { overview, maintenance } = adminStateOf(cluster);
  for (const node of overview.nodes) node.region = node.id === '2' ? 'europe' : 'us-east';
  overview.in_place = 0.999;
  Object.assign(maintenance, { gc: 'stuck', last_backup: null });
  await open('cluster');
  await page.getByRole('heading', { name: 'Region us-east 2 nodes' }).waitFor();
  await page.getByRole('heading', { name: 'Region europe 1 node' }).waitFor();
  expect(await page.getByRole('heading', { name: 'Zone attic 1 node' }).count()).toBe(2);
  for (const text of ['99% of the data is in place', 'cloudsync admin gc status', 'None yet']) {
    await page.getByText(text).waitFor();
  }
  await screenshot(page, 'cluster-regions');
  await expectAccessible(page);
});

test('an account is created, given a quota, reset, disabled and enabled again', async () => {
  await open('people');
  await row(/Jörg/).waitFor();
  await screenshot(page, 'people');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'New user' }).click();
  await page.getByLabel('Username').fill('bob');
  await screenshot(page, 'new-person');
  await page.keyboard.press('Enter');
  await page.getByText('bob is taken').waitFor();
  await page.getByLabel('Username').fill('mira');
  await page.getByLabel('Full name').fill('Mira <script>');
  await page.getByLabel('Storage in GB').fill('2.5');
  await page.getByRole('button', { name: 'Create account' }).click();
  await page
    .getByRole('textbox', { name: 'Link to set a password' })
    .getByText('/join#mira:plum-kite-4711')
    .waitFor();
  await screenshot(page, 'person-created');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Done' }).click();
  await row(/Mira <script>.*2.5 GB/).waitFor();

  const more = async (login: string, action: string) => {
    await row(new RegExp(login)).hover();
    await page.getByRole('button', { name: `More options for ${login}` }).click();
    await page.getByRole('menuitem', { name: action }).click();
  };
  await page.emulateMedia({ colorScheme: 'dark' });
  await more('mira', 'Disable');
  await screenshot(page, 'disable');
  await page.getByRole('dialog').getByRole('button', { name: 'Disable' }).click();
  await row(/Mira.*Disabled/).waitFor();
  await more('mira', 'Enable');
  await page.getByRole('dialog').getByRole('button', { name: 'Enable' }).click();
  await row(/Mira.*Active/).waitFor();
  await more('mira', 'Reset password');
  await page.getByRole('button', { name: 'Generate password' }).click();
  await page.getByRole('textbox', { name: 'Or a temporary password' }).getByText('oak-reed-0815').waitFor();
  await page.keyboard.press('Escape');
  await more('mira', 'Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await expect.poll(() => row(/Mira/).count()).toBe(0);
  expect(adminStateOf(cluster).accounts.at(-1)?.state).toBe('deleted');
});

test('people are found by any part of their names, and several are changed at once', async () => {
  const { accounts } = adminStateOf(cluster);
  for (let count = 0; count < 100; count++) accounts.push(newAccount(`guest-${count}`));
  await open('people');
  await page.getByText('106 accounts').waitFor();
  await page.getByLabel('Search people').fill('muller');
  await expect.poll(() => page.getByRole('row').count()).toBe(2);
  await page.getByLabel('Search people').fill('nobody like that');
  await page.getByText('No people found').waitFor();
  await screenshot(page, 'nobody-found');
  await page.getByLabel('Search people').fill('guest-1');
  await page.getByText('11 accounts').waitFor();
  await page.getByRole('button', { name: 'Select all' }).click();
  await screenshot(page, 'people-chosen');
  await page.getByRole('toolbar').getByRole('button', { name: 'Disable' }).click();
  // Another administrator deletes one concurrently.
  accounts.splice(
    accounts.findIndex(({ login }) => login === 'guest-19'),
    1,
  );
  await page.getByRole('dialog').getByRole('button', { name: 'Disable' }).click();
  await page.getByText('there is no guest-19').waitFor();
  expect(accounts.filter(({ state }) => state === 'disabled').length).toBe(10);
});

test('groups have members and managers', async () => {
  await open('groups');
  await page.getByText('No groups found').waitFor();
  await screenshot(page, 'no-groups');
  await page.getByRole('button', { name: 'New group' }).click();
  await page.getByLabel('Name').fill('design');
  await page.keyboard.press('Enter');
  await page.getByText('This group has no members yet.').waitFor();
  await page.getByLabel('Add people or groups').fill('bob, nobody');
  await page.keyboard.press('Enter');
  await page.getByText('there is no nobody').waitFor();
  await page.getByLabel('Add people or groups').fill('bob jorg ann');
  await page.keyboard.press('Enter');
  await page.getByText('3 members.').waitFor();
  await page.getByRole('combobox', { name: 'Role for bob' }).selectOption('Manager');
  await expect.poll(() => adminStateOf(cluster).groups.get('design')?.at(-1)?.is_manager).toBe(true);
  await page.getByRole('checkbox', { name: 'jorg' }).check();
  await page.getByRole('checkbox', { name: 'ann' }).check();
  await screenshot(page, 'group');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Remove 2 members' }).click();
  await page.getByText('1 member.').waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: /design/ }).waitFor();
  await screenshot(page, 'groups');
  await expectAccessible(page);
  await page.getByRole('button', { name: /design/ }).click();
  await page.getByRole('button', { name: 'Delete this group' }).click();
  await page.getByRole('button', { name: 'Delete', exact: true }).click();
  await page.getByText('No groups found').waitFor();
});

test('the audit log can be searched and exported as CSV', async () => {
  const line = { who: 'ann', from: '10.0.0.9', detail: '', time: Date.now() };
  adminStateOf(cluster).audit.push(
    { ...line, action: 'account.disable', target: 'mira' },
    {
      ...line,
      action: 'access.change',
      target: '=cmd (id:12)',
      detail: 'user/bob=editor group/design=viewer',
    },
    { ...line, action: 'later.invention', target: 'x'.repeat(300), time: Date.now() - 40 * DAY },
  );
  await open('audit');
  await row(/Disabled an account mira/).waitFor();
  await screenshot(page, 'audit');
  await expectAccessible(page);
  await page.getByLabel('Search audit log').fill('folder bob');
  await expect.poll(() => page.getByRole('row').count()).toBe(2);
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Save as CSV' }).click();
  const text = await readFile(await (await download).path(), 'utf8');
  expect(text).toContain(`ann,10.0.0.9,access.change,'=cmd (id:12),user/bob=editor`);
  expect(text.trimEnd().split('\n').length).toBe(2);
  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByLabel('Search audit log').fill('');
  await screenshot(page, 'audit-phone');
  await page.getByRole('link', { name: 'People' }).click();
  await row(/Jörg/).waitFor();
  await screenshot(page, 'people-phone');
  await expectAccessible(page);
});

test('a user who is not an administrator sees a notice', async () => {
  await open('people', 'bob');
  await page.getByText('Administrators only').waitFor();
  await screenshot(page, 'no-administrator');
  expect(await page.getByRole('link', { name: 'Administration' }).count()).toBe(0);
  expect(cluster.requestLog.some((line) => line.includes('/accounts'))).toBe(false);
});
