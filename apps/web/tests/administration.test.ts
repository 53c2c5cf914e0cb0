import { statfsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import type { Audit, Maintenance, Members, Overview } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, openPage, screenshot, signIn } from './support/browser';
import { DAY } from './support/clock';
import { ADMINISTRATORS, type Person } from './support/cluster';
import { showThreeNodes, takeFirstNodeDown } from './support/overview';
import { logRequests, patchAnswers, refuseNext } from './support/routes';
import { browser, cluster, page, setUpStage, startOwnCluster } from './support/stage';

const OTHERS = {
  bob: 'Bob',
  jorg: 'Jörg Müller',
  noor: 'نور الهدى',
  yuki: '雪 <b>bold</b>',
  long: 'Wolfeschlegelsteinhausenbergerdorff '.repeat(6),
};

let ann: Person;

setUpStage();

async function addAdministrator() {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee', email: 'ann@example.org' });
  await cluster.addMembers(ADMINISTRATORS, [ann.login]);
}

/** A new cluster with seven accounts: its first administrator, Ann and the others. */
async function startOffice() {
  await startOwnCluster();
  await addAdministrator();
  for (const [index, [login, name]] of Object.entries(OTHERS).entries())
    await cluster.addAccount(login, { name, email: `${login}@example.org`, quota: index % 2 ? null : 50e9 });
}

async function open(address: string, login = ann.login, on = page) {
  await on.goto(`/administration/${address}`);
  await signIn(on, login);
}

const stateOf = async (login: string) =>
  (await cluster.accounts()).find((each) => each.login === login)?.state;
const shown = async (label: string) => (await page.getByRole('textbox', { name: label }).textContent()) ?? '';
const row = (name: string | RegExp) => page.getByRole('row', { name });

test('the cluster overview shows problems and pending work', async () => {
  let isBroken = false;
  const change = (overview: Overview) => {
    if (!isBroken) return;
    takeFirstNodeDown(overview);
    Object.assign(overview.nodes[1]?.disks[1] ?? {}, { problem: 'disk 4 is failing' });
    overview.problems.push('disk 4 on node 2 is failing: replace it');
    overview.notes.push('12 chunks with shards on spare disks: these are being moved back');
  };
  await addAdministrator();
  await showThreeNodes(page, change);
  await open('cluster');
  await page.getByRole('heading', { name: 'All systems operational' }).waitFor();
  await page.getByText('MB/s').first().waitFor();
  await screenshot(page, 'cluster');
  await expectAccessible(page);
  isBroken = true;
  await page.getByRole('heading', { name: '2 problems' }).waitFor();
  await page.getByText('silent for 12 s').waitFor();
  expect(await page.getByText(/Nothing to repair|100% of the data/).count()).toBe(0);
  await screenshot(page, 'cluster-problems');
  await expectAccessible(page);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'cluster-phone');
  const dark = await openPage(browser, cluster.address, { colorScheme: 'dark' });
  await showThreeNodes(dark, change);
  await open('cluster', ann.login, dark);
  await dark.getByText('2 problems').waitFor();
  await screenshot(dark, 'cluster-dark');
  await expectAccessible(dark);
});

test('directories on one drive count as one, both for space and for failures', async () => {
  await addAdministrator();
  await open('cluster');
  await page.getByText('the failure of a single drive can lose files').waitFor();
  await page.getByText('are directories on the same drive').waitFor();
  expect(await page.getByRole('progressbar', { name: /^Disks? / }).count()).toBe(1);
  const { blocks, bsize } = statfsSync(cluster.program.directory);
  const size = await page.getByRole('progressbar', { name: 'Total disk usage' }).getAttribute('max');
  const driveSize = await page.getByRole('progressbar', { name: '(one drive)' }).getAttribute('max');
  expect(size).toBe(driveSize);
  expect(Number(size)).toBeLessThanOrEqual(blocks * bsize);
  await screenshot(page, 'cluster-one-drive');
});

test('the cluster page groups nodes by region and shows the background jobs', async () => {
  await addAdministrator();
  await showThreeNodes(page, (overview) => {
    for (const node of overview.nodes) node.region = node.id === '2' ? 'europe' : 'us-east';
    overview.in_place = 0.999;
  });
  // A new node makes a backup at once, and its garbage collection has nothing to get stuck on.
  await patchAnswers<Maintenance>(page, /^GET \/cluster\/maintenance/, (real) => ({
    ...real,
    gc: 'stuck',
    last_backup: null,
  }));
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
  await startOffice();
  await open('people');
  await row(/Jörg.*Not signed in yet/).waitFor();
  await row(/Ann Lee.*Active/).waitFor();
  await screenshot(page, 'people');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'New user' }).click();
  await page.getByLabel('Username').fill('bob');
  await screenshot(page, 'new-person');
  await page.keyboard.press('Enter');
  await page.getByText('This name is taken or was used before.').waitFor();
  await page.getByLabel('Username').fill('mira');
  await page.getByLabel('Full name').fill('Mira <script>');
  await page.getByLabel('Storage in GB').fill('2.5');
  await page.getByRole('button', { name: 'Create account' }).click();
  const [, first = ''] = (await shown('Link to set a password')).split('/join#mira:');
  await expect(Api.signIn(cluster.address, 'mira', first)).resolves.toBeDefined();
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
  await row(/Mira.*Not signed in yet/).waitFor();
  expect(await stateOf('mira')).toBe('active');
  await more('mira', 'Reset password');
  await page.getByRole('button', { name: 'Generate password' }).click();
  const second = await shown('Or a temporary password');
  await expect(Api.signIn(cluster.address, 'mira', second)).resolves.toBeDefined();
  await page.keyboard.press('Escape');
  await more('mira', 'Secure after a break-in');
  await page.getByRole('dialog').getByRole('button', { name: 'Secure after a break-in' }).click();
  const third = await shown('Or a temporary password');
  await expect(Api.signIn(cluster.address, 'mira', third)).resolves.toBeDefined();
  await page.keyboard.press('Escape');
  await more('mira', 'Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await expect.poll(() => row(/Mira/).count()).toBe(0);
  expect(await stateOf('mira')).toBe('deleted');
});

test('people show their used space, and pending invitations and addresses can be confirmed', async () => {
  await addAdministrator();
  const bob = await cluster.addPerson('bob');
  await bob.home.write('/film', Buffer.alloc(2_500_000));
  await bob.api.post('/profile', { email: `${bob.login}@example.org` });
  const invitee = `${cluster.unique('carol')}@example.org`;
  await bob.api.post('/invitations', { email: invitee });
  const confirm = async (name: string) => {
    await row(name).click();
    await page.getByRole('toolbar').getByRole('button', { name: 'Confirm' }).click();
    await screenshot(page, 'confirm-account');
    await page.getByRole('dialog').getByRole('button', { name: 'Confirm' }).click();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  };
  await open('people');
  await page.getByLabel('Search people').fill(cluster.unique(''));
  await row(/not confirmed.*Active 2.5 MB/).waitFor();
  await row(`invited by ${bob.login} · guest Invitation pending`).waitFor();
  await screenshot(page, 'people-pending');
  await expectAccessible(page);
  await confirm('(not confirmed)');
  await page.getByLabel('Status', { exact: true }).selectOption('Invitation pending');
  await page.getByText('1 account', { exact: true }).waitFor();
  await confirm(invitee);
  await page.getByText('No people found').waitFor();
  const both = (await cluster.accounts()).filter(({ login }) => [bob.login, invitee].includes(login));
  expect(both).toMatchObject(Array(2).fill({ invited_by: null, is_email_confirmed: true }));
});

test('people are found by the start of any word of their names, and several are changed at once', async () => {
  await startOffice();
  await cluster.importAccounts(Array.from({ length: 99 }, (_, number) => `guest-${number}`));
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
  await refuseNext(page, /^POST \/accounts\/guest-19$/, 'not_found');
  await page.getByRole('dialog').getByRole('button', { name: 'Disable' }).click();
  await page.getByText('This item does not exist or has been removed.').waitFor();
  expect((await cluster.accounts()).filter(({ state }) => state === 'disabled').length).toBe(10);
});

test('an account that another administrator has just deleted stays deleted', async () => {
  await addAdministrator();
  const { login } = await cluster.addAccount('guest');
  await open('people');
  await page.getByLabel('Search people').fill(login);
  await page.getByText('1 account', { exact: true }).waitFor();
  await row(login).click();
  await page.getByRole('toolbar').getByRole('button', { name: 'Disable' }).click();
  await cluster.admin.post(`/accounts/${login}`, { change: 'delete' });
  await page.getByRole('dialog').getByRole('button', { name: 'Disable' }).click();
  await page.getByRole('dialog').getByRole('alert').waitFor();
  expect(await stateOf(login)).toBe('deleted');
});

test('groups have members and managers', async () => {
  await startOffice();
  await open('groups');
  // The group of administrators is always there.
  await page.getByLabel('Search groups').fill('design');
  await page.getByText('No groups found').waitFor();
  await screenshot(page, 'no-groups');
  await page.getByRole('button', { name: 'New group' }).click();
  await page.getByLabel('Name').fill('design');
  await page.keyboard.press('Enter');
  await page.getByText('This group has no members yet.').waitFor();
  const names = page.getByLabel('Add people or groups');
  await names.fill('bob, nobody');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Add', exact: true }).click();
  await page.getByText('No one called “nobody” was found.').waitFor();
  await page.getByRole('button', { name: 'Leave out nobody' }).click();
  for (const name of ['Jörg Müller', 'Ann Lee']) {
    await names.fill(name);
    await page.getByRole('option', { name }).click();
  }
  await page.getByRole('button', { name: 'Add', exact: true }).click();
  await page.getByText('3 members.').waitFor();
  await page.getByRole('combobox', { name: 'Role for bob' }).selectOption('Manager');
  const managers = async () => {
    const { members } = await cluster.admin.get<Members>('/groups/design');
    return members.filter(({ is_manager }) => is_manager).map(({ who }) => who);
  };
  await expect.poll(managers).toEqual(['bob']);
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

/** Searches the audit log for a single line, and returns the CSV file. */
async function saveOnlyMatch(search: string): Promise<string> {
  await page.getByLabel('Search audit log').fill(search);
  await row(search.split(' ').at(-1) ?? '')
    .first()
    .waitFor();
  await expect.poll(() => page.getByRole('row').count()).toBe(2);
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Save as CSV' }).click();
  return readFile(await (await download).path(), 'utf8');
}

test('the audit log can be searched and exported as CSV', async () => {
  await startOffice();
  await ann.api.post('/accounts/noor', { change: 'disable' });
  await cluster.addGroup('design');
  await ann.home.mkdir('/Plans');
  const ns = await ann.home.share('/Plans', { bob: 'editor', 'group/design': 'viewer' });
  await ann.api.post('/tokens', { name: '=cmd' });
  // Only a later version of the server writes an unknown action, and only an old cluster has an old line.
  const line = { who: 'ann', from: null, action: 'later.invention', target: 'x'.repeat(300), detail: '' };
  await patchAnswers<Audit>(page, /^GET \/audit/, ({ lines, next }) => ({
    // The searches below find a single line.
    lines: lines.length > 1 ? [...lines, { ...line, time: Date.now() - 40 * DAY }] : lines,
    next,
  }));
  await open('audit');
  await row(/Disabled an account noor/).waitFor();
  await screenshot(page, 'audit');
  await expectAccessible(page);
  await page.getByLabel('What').selectOption('Changed folder permissions');
  const text = await saveOnlyMatch('plans bob');
  expect(await row('bob: Can edit').textContent()).not.toContain(ns);
  expect(text).toMatch(new RegExp(`ann,127.0.0.1,access.change,.*\\(id:${ns}\\),user/bob=editor`));
  expect(text.trimEnd().split('\n').length).toBe(2);
  await page.getByLabel('What').selectOption('Anything');
  // A spreadsheet must not take a name for a formula.
  expect(await saveOnlyMatch('=cmd')).toContain(",'=cmd");
  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByLabel('Search audit log').fill('');
  await screenshot(page, 'audit-phone');
  await page.getByRole('link', { name: 'People' }).click();
  await row(/Jörg/).waitFor();
  await screenshot(page, 'people-phone');
  await expectAccessible(page);
});

test('the audit log names the folder that was shared', async () => {
  await addAdministrator();
  const bob = await cluster.addAccount('bob');
  await ann.home.mkdir('/Plans');
  const ns = await ann.home.share('/Plans', { [bob.login]: 'editor' });
  await ann.home.link('/Plans', 'viewer');
  await open('audit');
  expect(await row(`${bob.login}: Can edit`).textContent()).toContain('Plans');
  expect(await row(`${ann.login} Created a link`).textContent()).toContain('Plans');
  expect(await page.getByRole('table').innerHTML()).not.toMatch(new RegExp(`id:\\d|\\b${ns}\\b`));
});

test('a user who is not an administrator sees a notice', async () => {
  const requests = logRequests(page);
  await open('people', (await cluster.addPerson('bob')).login);
  await page.getByText('Administrators only').waitFor();
  await screenshot(page, 'no-administrator');
  expect(await page.getByRole('link', { name: 'Administration' }).count()).toBe(0);
  expect(requests.some((line) => /\/(accounts|organisation)/.test(line))).toBe(false);
});
