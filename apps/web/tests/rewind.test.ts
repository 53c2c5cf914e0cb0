import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Locator } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import type { OpenAlarms, ProtectionView } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, PASSWORD, screenshot, signIn } from './support/browser';
import { markTime } from './support/clock';
import { ADMINISTRATORS, type Person } from './support/cluster';
import { holdNext, patchAnswers } from './support/routes';
import { cluster, page, setUpStage, startOwnCluster } from './support/stage';
import { Tree } from './support/tree';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
});

const button = (name: string) => page.getByRole('button', { name, exact: true });
const row = (name: string) => page.getByRole('row', { name });
const text = (wanted: string | RegExp) => page.getByText(wanted).waitFor();
const countAlarms = async () => (await ann.api.get<OpenAlarms>('/alarms')).alarms.length;

async function open(address: string, person = ann) {
  await page.goto(address);
  await signIn(page, person.login);
}

async function openDialog() {
  await button('More folder options').click();
  await page.getByRole('menuitem', { name: 'Rewind this folder…' }).click();
}

/** Checks a screen on a phone and on a desktop. */
async function inspect(name: string, near?: Locator) {
  for (const width of [390, 1240]) {
    await page.setViewportSize({ width, height: 800 });
    await near?.scrollIntoViewIfNeeded();
    const overflowing = await page
      .locator('html, main, dialog')
      .evaluateAll((all) => all.filter((each) => each.scrollWidth > each.clientWidth).length);
    expect(overflowing).toBe(0);
    await screenshot(page, `${name}-${width}`);
  }
  await expectAccessible(page);
}

/** Returns a whole second between the changes so far and all that follow, as the time field takes it. */
async function markSecond(): Promise<string> {
  const time = Math.ceil((Date.now() + 1) / 1000) * 1000;
  await expect.poll(Date.now).toBeGreaterThan(time);
  // The field's own form has no seconds if they are zero.
  return new Date(time).toISOString().replace(/(:00)?\.000Z$/, '');
}

/** Overwrites Ann's notes with random bytes from another device of hers, until that raises an alarm. */
async function encryptNotes() {
  const paths = Array.from({ length: 60 }, (_, index) => `/note ${index}.txt`);
  await Promise.all(paths.map((path) => ann.home.write(path, 'plain words')));
  await markTime();
  const infected = new Tree(await Api.signIn(cluster.address, ann.login, PASSWORD));
  for (const path of paths) await infected.write(path, randomBytes(4096));
  await expect.poll(countAlarms).toBe(1);
}

test('a rewind keeps the edit of a colleague, and can be undone', async () => {
  const bob = await cluster.addPerson('bob');
  await ann.home.mkdir('/Team');
  for (const name of ['plan', 'budget', 'minutes']) await ann.home.write(`/Team/${name}.txt`, 'good');
  const team = new Tree(bob.api, await ann.home.share('/Team', { [bob.login]: 'editor' }));
  const time = await markSecond();
  await ann.home.write('/Team/plan.txt', 'spoilt');
  await ann.home.write('/Team/junk.txt', 'junk');
  await team.remove('/budget.txt');
  await team.write('/minutes.txt', 'by Bob');

  await open('/files/Team');
  await openDialog();
  expect(await button('Rewind').isDisabled()).toBe(true);
  await page.getByLabel('Go back to').fill(time);
  await page.getByLabel('Changes to undo').selectOption('Everyone’s changes');
  await text('Back to the earlier content: 2 items');
  await page.getByLabel('Changes to undo').selectOption('Only this browser');
  await text('Nothing would change.');
  await page.getByLabel('Changes to undo').selectOption('My changes and anyone’s deletions');
  await text('Back to the earlier content: 1 item');
  await text('/Team/budget.txt');
  await inspect('rewind-preview');
  await button('Rewind').click();
  await text('The rewind is finished with 3 changes.');
  await inspect('rewind-result');
  await button('Done').click();
  await row('budget.txt').waitFor();
  expect(await team.names('/')).toEqual(['budget.txt', 'minutes.txt', 'plan.txt']);
  expect([await team.text('/plan.txt'), await team.text('/minutes.txt')]).toEqual(['good', 'by Bob']);

  await openDialog();
  await button('Undo').waitFor();
  await inspect('rewind-latest');
  await button('Undo').click();
  await text('The rewind was undone with 3 changes.');
  expect(await team.names('/')).toEqual(['junk.txt', 'minutes.txt', 'plan.txt']);
  expect(await team.text('/plan.txt')).toBe('spoilt');
});

test('the chart picks a moment by mouse and keyboard, and the result offers to undo', async () => {
  await ann.home.mkdir('/New');
  await ann.home.write('/New/a.txt', 'a');
  await open('/files/New');
  await openDialog();
  const chart = page.getByRole('slider', { name: 'Changes over time' });
  await chart.locator('div:has(span)').first().click();
  await text('To the trash, as added later');
  const chosen = async () => Date.parse(`${await page.getByLabel('Go back to').inputValue()}Z`);
  const clicked = await chosen();
  await page.keyboard.press('ArrowLeft');
  expect(clicked - (await chosen())).toBe(30 * 60_000);
  await button('Rewind').click();
  await text('The rewind is finished');
  expect(await ann.home.names('/New')).toEqual([]);
  await button('Undo').click();
  await text('The rewind was undone');
  expect(await ann.home.text('/New/a.txt')).toBe('a');
});

test('a rewind undoes the changes of one colleague', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await ann.home.mkdir('/Team');
  for (const name of ['plan', 'minutes']) await ann.home.write(`/Team/${name}.txt`, 'good');
  const team = new Tree(bob.api, await ann.home.share('/Team', { [bob.login]: 'editor' }));
  const time = await markSecond();
  await ann.home.write('/Team/plan.txt', 'better');
  await team.write('/minutes.txt', 'spoilt');
  await open('/files/Team');
  await openDialog();
  await page.getByLabel('Go back to').fill(time);
  await page.getByLabel('Changes to undo').selectOption(`Only the changes by Bob Ray (${bob.login})`);
  await text('/Team/minutes.txt');
  await screenshot(page, 'rewind-person');
  await button('Rewind').click();
  await text('The rewind is finished with 1 change.');
  expect([await team.text('/plan.txt'), await team.text('/minutes.txt')]).toEqual(['better', 'good']);
});

test('the folder history leads to a rewind, which goes on when its dialog is closed', async () => {
  await ann.home.write('/a.txt', 'good');
  const time = await markTime();
  await ann.home.write('/a.txt', 'spoilt');
  await open(`/past/${time}/files`);
  await row('a.txt').waitFor();
  await inspect('rewind-past');
  await button('Rewind to this time…').click();
  const { held } = await holdNext(page, /^POST \/rewinds$/);
  await button('Rewind').click();
  const request = await held;
  await button('Close').click();
  await request.continue();
  await text('The rewind is finished with 1 change.');
  expect(await ann.home.text('/a.txt')).toBe('good');
});

test('an editor rewinds a folder that is shared with them', async () => {
  const bob = await cluster.addPerson('bob');
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/plan.txt', 'good');
  const ns = await ann.home.share('/Team', { [bob.login]: 'editor' });
  const time = await markSecond();
  await new Tree(bob.api, ns).move('/plan.txt', '/oops.txt');
  await open(`/shared/${ns}`, bob);
  await row('oops.txt').waitFor();
  await openDialog();
  await page.getByLabel('Go back to').fill(time);
  await text('/plan.txt now “/oops.txt”');
  await button('Rewind').click();
  await button('Done').click();
  await row('plan.txt').waitFor();
});

test('viewers and guests cannot rewind', async () => {
  const bob = await cluster.addPerson('bob');
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/plan.txt', 'good');
  await page.goto(await ann.home.link('/Team', 'editor'));
  await row('plan.txt').waitFor();
  expect(await button('More folder options').count()).toBe(0);
  await open(`/shared/${await ann.home.share('/Team', { [bob.login]: 'viewer' })}`, bob);
  await row('plan.txt').waitFor();
  await button('More folder options').click();
  await page.getByRole('menuitem', { name: 'Folder history' }).waitFor();
  expect(await page.getByRole('menuitem', { name: 'Rewind' }).count()).toBe(0);
});

test('an alarm leads to signing the device out and rewinding its changes', async () => {
  await encryptNotes();
  await ann.home.write('/later.txt', 'from a healthy device');
  await open('/files');
  await text(/“Safari on iPhone” seems to have encrypted at least \d+ files.*“note 0.txt”/);
  await inspect('alarm');
  await button('Sign the device out').click();
  await button('Sign the device out').waitFor({ state: 'detached' });
  await button('Review and rewind').click();
  await text('Back to the earlier content: 60 items');
  await inspect('alarm-review');
  await button('Rewind').click();
  await text('The rewind is finished with 60 changes.');
  await button('Done').click();
  await button('This was me').waitFor({ state: 'detached' });
  expect(await countAlarms()).toBe(0);
  expect(await ann.home.text('/note 0.txt')).toBe('plain words');
  expect(await ann.home.text('/later.txt')).toBe('from a healthy device');
});

test('a false alarm can be dismissed', async () => {
  await encryptNotes();
  await open('/files');
  await button('This was me').click();
  await button('This was me').waitFor({ state: 'detached' });
  expect(await countAlarms()).toBe(0);
});

test('what is deleted forever comes back within the protection window, as the trash says', async () => {
  await ann.home.write('/a.txt', 'good');
  const time = await markTime();
  await ann.home.remove('/a.txt');
  await open('/trash');
  await button('Empty trash').click();
  await text('For 7 days, a rewind can still bring it back.');
  await button('Delete forever').click();
  await text('The trash is empty');
  await page.goto(`/past/${time}/files`);
  await button('Rewind to this time…').click();
  await button('Rewind').click();
  await text('The rewind is finished');
  expect(await ann.home.text('/a.txt')).toBe('good');
});

test('without a protection window, a rewind reports what it could not bring back', async () => {
  await startOwnCluster();
  await cluster.program.run(['admin', 'protection', 'window', 'off', '--now']);
  ann = await cluster.addPerson('ann');
  for (const path of ['/a.txt', '/b.txt']) await ann.home.write(path, 'good');
  const time = await markTime();
  await ann.home.remove('/a.txt');
  await ann.home.write('/b.txt', 'spoilt');
  await open('/trash');
  await button('Empty trash').click();
  await page.getByText('This cannot be undone.', { exact: true }).waitFor();
  await button('Delete forever').click();
  await text('The trash is empty');
  await page.goto(`/past/${time}/files`);
  await button('Rewind to this time…').click();
  await button('Rewind').click();
  await text('Finished with 1 change, but 1 item could not be brought back.');
  await text(/It was deleted forever/);
  await inspect('rewind-skipped');
});

test('all data is downloaded as one archive', async () => {
  await ann.home.write('/letter.txt', 'Dear council');
  await open('/account');
  const started = page.waitForEvent('download');
  await button('Download all your data').click();
  const download = await started;
  expect(download.suggestedFilename()).toBe(`cloudsync-${ann.login}.zip`);
  const archive = await readFile(await download.path(), 'latin1');
  for (const part of ['account.json', 'letter.txt', 'Dear council']) expect(archive).toContain(part);
  await inspect('export', button('Download all your data'));
});

test('the cluster page shows the protection window, the archive and its drills', async () => {
  await startOwnCluster();
  ann = await cluster.addPerson('ann');
  await cluster.addMembers(ADMINISTRATORS, [ann.login]);
  const section = page.getByRole('region', { name: 'History and recovery' });
  const show = async (name: string, ...texts: (string | RegExp)[]) => {
    for (const each of texts) await section.getByText(each).first().waitFor();
    await inspect(name, section);
  };
  await open('/administration/cluster');
  await show('protection', '7 days', 'Costs at most', 'cloudsync admin archive set');

  const archive = join(cluster.program.directory, 'archive');
  await cluster.program.run(['admin', 'protection', 'window', 'off', '--now']);
  await cluster.program.run(['admin', 'archive', 'set', archive]);
  const lag = async () => (await cluster.admin.get<ProtectionView>('/cluster/protection')).content_lag_ms;
  await expect.poll(lag).not.toBeNull();
  await cluster.program.run(['admin', 'archive', 'drill']);
  // A drill fails only on an archive that is damaged in just the parts that it samples.
  const failed = { time: 0, problem: 'a chunk is missing', metadata_rpo_ms: 0, content_rpo_ms: 0, rto_ms: 0 };
  await patchAnswers<ProtectionView>(page, /^GET \/cluster\/protection/, (real) => ({
    ...real,
    drills: [...real.drills, failed],
  }));
  await page.reload();
  await show(
    'protection-archive',
    'cloudsync admin protection window 7d',
    archive,
    /behind/,
    'Passed',
    'RTO',
  );
  expect(await section.getByRole('listitem').last().textContent()).toMatch(/Faileda chunk is missing$/);
});

test('a time before the history is explained', async () => {
  await ann.home.write('/plan.txt', 'tiles');
  await open('/files');
  await openDialog();
  await page.getByLabel('Go back to').fill('2020-01-01T12:00');
  await text('The history covers the last 90 days.');
});
