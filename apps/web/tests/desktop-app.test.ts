/** The desktop app of a computer that is signed in. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { expectAccessible, screenshot, signIn, VISUAL_RULES } from './support/browser';
import type { Person } from './support/cluster';
import { Computer } from './support/computer';
import { findFreePorts } from './support/ports';
import { cluster, page, setUpStage, startOwnCluster } from './support/stage';

const MARKUP = '<img src=x onerror=alert(1)>.bin';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
});

const button = (name: string) => page.getByRole('button', { name, exact: true });
const link = (name: string) => page.getByRole('link', { name, exact: true });
const heading = (name: string | RegExp) => page.getByRole('heading', { name, level: 1 }).waitFor();
const recent = (text: string) =>
  page.getByRole('region', { name: 'Recent changes' }).getByRole('listitem').filter({ hasText: text });

async function openSynced(): Promise<Computer> {
  const computer = await Computer.syncing(ann);
  await computer.openApp();
  await heading('Up to date');
  return computer;
}

test('changes are listed as text, and wait during a pause', async () => {
  const computer = await openSynced();
  computer.write(MARKUP, 'up');
  await recent(MARKUP).getByText('Uploaded').waitFor();
  await ann.home.write('/down', 'down');
  await recent('down').getByText('Downloaded').waitFor();
  expect(await page.getByRole('main').locator('img').count()).toBe(0);
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await expectAccessible(page, VISUAL_RULES);

  await button('Pause syncing').click();
  await heading('Paused');
  expect(await computer.sync('list')).toContain('paused');
  computer.write('later', 'later');
  await button('Resume syncing').click();
  await recent('later').waitFor();
  expect(await ann.home.text('/later')).toBe('later');
});

test('limits hold back and slow down a transfer, whose progress is shown', async () => {
  const [computer, film] = [await openSynced(), randomBytes(20_000_000)];
  await link('Settings').click();
  await page.getByLabel('Upload, in kB/s').fill('300');
  await button('Save limits').click();
  await page.getByText('Now at most 300 kB/s').waitFor();
  await page.getByLabel('Metered network').click();
  await expect
    .poll(async () => JSON.parse(await computer.sync('-o', 'json', 'limit')) as unknown)
    .toEqual({ upload: 300_000, download: null, metered: true, battery: false });
  await expectAccessible(page);
  await screenshot(page, 'desktop-settings');
  await link('Status').click();
  computer.write('film', film);
  await heading('1 large file waiting');
  await computer.sync('limit', '--metered', 'off');
  await page.getByText(/Uploading [1-9].* of 20.0 MB · .* left/).waitFor();
  await screenshot(page, 'desktop-progress');
  await link('Settings').click();
  await page.getByLabel('Upload, in kB/s').fill('');
  await button('Save limits').click();
  await link('Status').click();
  await heading('Up to date');
  expect((await ann.home.read('/film')).equals(film)).toBe(true);
});

test('each conflict keeps the side that was chosen', async () => {
  const names = [MARKUP, 'b.bin', 'c.bin'];
  for (const name of names) await ann.home.write(`/${name}`, 'first');
  const computer = await Computer.syncing(ann);
  for (const name of names) {
    computer.write(name, 'mine');
    await ann.home.write(`/${name}`, 'theirs');
  }
  await computer.openApp();
  await heading('3 conflicts to resolve');
  await page.getByRole('heading', { name: 'c.bin' }).waitFor();
  await expectAccessible(page);
  await screenshot(page, 'desktop-conflicts');
  for (const [name, side] of [
    [MARKUP, 'Version from laptop'],
    ['b.bin', 'Current version'],
    ['c.bin', undefined],
  ] as const) {
    const row = page.getByRole('listitem').filter({ has: page.getByRole('heading', { name }) });
    const choices = side ? row.getByRole('group', { name: side }) : row;
    await choices.getByRole('button', { name: side ? 'Keep' : 'Keep both' }).click();
    await row.waitFor({ state: 'detached' });
  }
  await computer.sync('status', '--wait', '--strict');
  await heading('Up to date');
  const copy = (await ann.home.names('/')).find((name) => name.startsWith('c (conflict, laptop')) ?? '';
  expect([...names, copy].map((name) => computer.read(name))).toEqual(['mine', 'theirs', 'theirs', 'mine']);
});

test('vanished files come back, or are deleted after a second question', async () => {
  const computer = await openSynced();
  for (let number = 0; number < 60; number++) computer.write(`Photos/${number}`, String(number));
  const vanish = async () => {
    await computer.sync('status', '--wait');
    await computer.sync('pause');
    rmSync(join(computer.folder, 'Photos'), { recursive: true });
    await computer.sync('resume');
    await heading('Waiting for your answer');
    await page.getByText('60 files have vanished').waitFor();
  };
  await vanish();
  await expectAccessible(page);
  await screenshot(page, 'desktop-guard');
  await button('Bring them back').click();
  await expect.poll(() => computer.read('Photos/59')).toBe('59');

  await vanish();
  await button('Delete them everywhere…').click();
  await button('Cancel').click();
  await button('Delete them everywhere…').click();
  expect(await ann.home.names('/Photos')).toHaveLength(60);
  await button('Delete them everywhere').click();
  await expect.poll(() => ann.home.names('/')).toEqual([]);
});

test('folders are left out, brought back, added and removed', async () => {
  await ann.home.mkdir('/Work/Old', '/Films');
  for (const path of ['/Work/plan', '/Work/Old/plan', '/Films/a']) await ann.home.write(path, path);
  const computer = await openSynced();
  const present = () => ['Work/plan', 'Work/Old', 'Films'].map((path) => computer.has(path));
  await link('Choose folders').click();
  await page.getByRole('checkbox', { name: 'Work' }).uncheck();
  await button('Save').click();
  await page.getByText('1 folder left out').waitFor();
  await expect.poll(present).toEqual([false, false, true]);

  await link('Choose folders').click();
  await page.getByRole('checkbox', { name: 'Work' }).check();
  await button('Folders in Work').click();
  await page.getByRole('checkbox', { name: 'Old' }).uncheck();
  await button('Save').click();
  await expect.poll(present).toEqual([true, false, true]);
  expect(await ann.home.text('/Work/Old/plan')).toBe('/Work/Old/plan');

  const films = join(computer.home, 'Films');
  await link('Settings').click();
  await link('Add a folder').click();
  await page.getByLabel('Folder on this computer').fill(films);
  await page.getByLabel('Folder on the server').fill('Films');
  await button('Start syncing').click();
  await page.getByRole('region', { name: films }).getByText('Up to date').waitFor();
  await link('Settings').click();
  await button('Stop syncing…').last().click();
  await button('Stop syncing').click();
  await page.getByText(films).waitFor({ state: 'detached' });
  expect(await computer.sync('list')).not.toContain(films);
  expect(existsSync(join(films, 'a'))).toBe(true);
});

test('a lock names its holder', async () => {
  const bob = await cluster.addPerson('bob');
  await bob.home.mkdir('/Team');
  await bob.home.write('/Team/Budget 2027.xlsx', 'figures');
  const colleague = await Computer.syncing(bob);
  const words = ['-o', 'json', 'share', '/Team', ann.login, '--role', 'editor'];
  // As a number, it would be rounded.
  const namespace = /"namespace": ?(\d+)/.exec(await colleague.program.run(words))?.[1] ?? '';
  const computer = await openSynced();
  await computer.program.run(['shared', 'add', `id:${namespace}`, '/Team']);
  await recent('Budget 2027.xlsx').waitFor();
  await colleague.sync('menu', 'lock', join(colleague.folder, 'Team/Budget 2027.xlsx'));
  await page.getByRole('list', { name: 'Locks' }).getByText(`Locked by ${bob.login}`).waitFor();
  await heading('Up to date');
  await expectAccessible(page);
  await screenshot(page, 'desktop-lock');
});

test('an alarm names the device, and its changes wait for the answer', async () => {
  const names = Array.from({ length: 120 }, (_, number) => `report-${number}.txt`);
  const text = 'All is well.\n'.repeat(100);
  const infected = await Computer.syncing(ann);
  for (const name of names) infected.write(name, text);
  await infected.sync('--once', infected.folder);
  const computer = await Computer.syncing(ann);
  for (const name of names) infected.write(name, randomBytes(text.length + 16));
  await infected.sync('--once', infected.folder).catch(() => 'it may see its own alarm');
  await expect.poll(() => computer.program.run(['alarm', 'list']).catch(() => 'open')).toBe('open');
  await computer.openApp();
  await heading('Your files may be under attack');
  await page.getByRole('heading', { name: /Your device "laptop" has encrypted/ }).waitFor();
  await link('Review and rewind').waitFor();
  await expectAccessible(page);
  await screenshot(page, 'desktop-alarm');
  expect(names.filter((name) => computer.read(name) !== text)).toEqual([]);
  await button('This was me…').click();
  await button('Accept the changes').click();
  await heading('Up to date');
  expect(names.filter((name) => computer.read(name) === text)).toEqual([]);
});

test('a folder is moved, files are mounted, and the computer signs out', async () => {
  await ann.home.write('/plan', 'plan');
  const computer = await openSynced();
  const [moved, mount] = [join(computer.home, 'Work/Cloud'), join(computer.home, 'Drive')];
  await link('Settings').click();
  await button('Move folder…').click();
  await page.getByLabel('New place').fill(join(computer.folder, 'inner'));
  await button('Move').click();
  await page.getByText('is inside the folder').waitFor();
  await page.getByLabel('New place').fill(moved);
  await button('Move').click();
  await page.getByText(moved, { exact: true }).waitFor();
  await computer.sync('status', '--wait', '--strict');
  expect([computer.has('plan'), existsSync(join(moved, 'plan'))]).toEqual([false, true]);

  if (existsSync('/dev/fuse')) {
    await page.getByLabel('Place of the mount').fill(mount);
    await button('Mount').click();
    await page.getByRole('region', { name: mount }).getByText('Up to date').waitFor();
    await writeFile(join(mount, 'mounted'), await readFile(join(mount, 'plan')));
    await expect.poll(() => ann.home.text('/mounted')).toBe('plan');
    await link('Settings').click();
  }
  await button('Sign out…').click();
  await button('Sign out').click();
  await page.getByLabel(/address/i).waitFor();
  expect([existsSync(computer.credentials), existsSync(join(mount, 'plan'))]).toEqual([false, false]);
  expect(existsSync(join(moved, 'plan'))).toBe(true);
});

test('a newer version on the server is announced', async () => {
  const computer = new Computer();
  const config = join(computer.home, 'server.toml');
  await writeFile(join(computer.home, 'cloudsync-desktop-99.1.0-linux-x86_64.tar.gz'), 'package');
  await writeFile(config, `[web]\ndesktop_dir = "${computer.home}"\n`);
  await startOwnCluster('--config', config, '--no-search');
  ann = await cluster.addPerson('ann');
  await openSynced();
  await page.getByText('A newer version is available: 99.1.0').waitFor();
  expect(await link('Get it').getAttribute('href')).toMatch(/\/desktop$/);
});

test('a full quota names the file that waits', async () => {
  ann = await cluster.addPerson('small', { quota: 1_000_000 });
  const computer = await openSynced();
  computer.write('film', randomBytes(3_000_000));
  await heading('Storage is full');
  await page.getByRole('list', { name: 'Not synced' }).getByText('film', { exact: true }).waitFor();
  await screenshot(page, 'desktop-quota');
  rmSync(join(computer.folder, 'film'));
  await heading('Up to date');
});

test('it says when the server or the daemon is gone', async () => {
  const server = await startOwnCluster('--no-search');
  ann = await cluster.addPerson('ann');
  const computer = await openSynced();
  await server.stop();
  computer.write('offline', 'offline');
  await heading('Offline');
  await link('Settings').click();
  await button('Quit CloudSync').click();
  await heading('CloudSync is not running');
  await expect.poll(() => computer.exitCode).toBe(0);
});

test('another site cannot use the app, even with its address', async () => {
  const computer = await openSynced();
  const address = page.url();
  const port = await findFreePorts(1);
  const site = createServer((_, response) => response.end('another site')).listen(port, '127.0.0.1');
  onTestFinished(() => void site.close());
  await once(site, 'listening');
  await page.goto(`http://127.0.0.1:${port}`);
  const answered = page.waitForResponse(address);
  const request = { method: 'POST', mode: 'no-cors', body: '{"action":"pause"}' } as const;
  await page.evaluate(([url, init]) => fetch(url, init).then(() => undefined), [address, request] as const);
  expect((await answered).status()).toBe(403);
  expect(await computer.sync('list')).not.toContain('paused');
});

test('the file manager’s menu leads to the versions of a file in a shared folder', async () => {
  const bob = await cluster.addPerson('bob');
  await ann.home.mkdir('/Club');
  await ann.home.share('/Club', { [bob.login]: 'editor' });
  for (const text of ['one', 'two']) await ann.home.write(`/Club/${MARKUP}`, text);
  const computer = await Computer.syncing(ann);
  await computer.sync('menu', 'history', join(computer.folder, 'Club', MARKUP));
  await expect.poll(() => computer.opened).toContain('/versions/');
  await page.goto(computer.opened ?? '');
  await signIn(page, ann.login);
  await expect.poll(() => page.getByRole('dialog', { name: MARKUP }).getByRole('listitem').count()).toBe(2);
});
