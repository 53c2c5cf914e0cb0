/** The desktop app's first run, from an empty home to a synced folder. */
import { once } from 'node:events';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { Computer } from './support/computer';
import { findFreePorts } from './support/ports';
import { browser, cluster, files, page, setUpStage } from './support/stage';

const MARKUP = '<img src=x onerror=alert(1)>';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
});

const button = (name: string) => page.getByRole('button', { name });
const heading = (name: string) => page.getByRole('heading', { name, level: 1 }).waitFor();
const alert = (text: string | RegExp) => page.getByRole('alert').getByText(text).waitFor();
const deviceNames = async ({ api }: Person) => (await api.devices()).map(({ name }) => name);

async function start(): Promise<Computer> {
  const computer = new Computer();
  await computer.openApp();
  await page.getByText('More options').click();
  await page.getByLabel('Name of this computer').fill('laptop');
  return computer;
}

async function enter(address: string) {
  await page.getByLabel('Server address').fill(address);
  await button('Continue').click();
}

/** Answers on the page that the client has opened, in a window of its own. */
async function answer(computer: Computer, { login }: Person, choice: 'Approve' | 'Deny') {
  const code = await page.getByText(/^\w{4}-\w{4}-\w{4}$/).innerText();
  await expect.poll(() => computer.opened).toBe(`${cluster.address}/device?code=${code}`);
  const web = await openPage(browser, cluster.address);
  await web.goto(computer.opened ?? '');
  await signIn(web, login);
  await web.getByText(code).waitFor();
  await web.getByRole('button', { name: choice }).click();
  await web.getByRole('status').getByText('You can close this page').waitFor();
  await web.context().close();
}

test('a new user signs in by address, and downloads only the folders that they choose', async () => {
  await ann.home.mkdir('/Films', '/Work/Old', `/${MARKUP}`);
  for (const path of ['/Films/a', '/Work/Old/b', '/Work/plan', `/${MARKUP}/c`])
    await ann.home.write(path, path);
  const computer = await start();
  await expectAccessible(page);
  await enter(` ${cluster.address}/files/Work?id=1 `);
  await heading('Approve this computer');
  await expectAccessible(page);
  await answer(computer, ann, 'Approve');
  await heading('Is this you?');
  await page.getByText(ann.login).waitFor();
  expect(existsSync(computer.credentials)).toBe(false);
  await button('Yes, continue').click();

  const folder = page.getByLabel('Folder on this computer');
  expect(await folder.inputValue()).toBe(computer.folder);
  await page.getByRole('checkbox', { name: 'Films' }).uncheck();
  await button('Folders in Work').click();
  await page.getByRole('checkbox', { name: 'Old' }).uncheck();
  expect(await page.getByRole('checkbox', { name: MARKUP }).isChecked()).toBe(true);
  await expectAccessible(page);
  await screenshot(page, 'desktop-choose');
  for (const [dir, refusal] of [
    ['Files', 'full path'],
    ['~', 'contains your credential file'],
    ['~/browser', 'is not a directory'],
  ] as const) {
    await folder.fill(dir);
    await button('Start syncing').click();
    await alert(refusal);
  }
  await folder.fill('~/CloudSync');
  await button('Start syncing').click();

  await heading('Up to date');
  expect([computer.read('Work/plan'), computer.read(`${MARKUP}/c`)]).toEqual(['/Work/plan', `/${MARKUP}/c`]);
  expect([computer.has('Films'), computer.has('Work/Old')]).toEqual([false, false]);
  expect(await page.getByRole('region', { name: 'Recent changes' }).innerText()).not.toMatch(/Films|Old/);
  expect(await deviceNames(ann)).toContain('laptop');
  for (const path of [
    'config/autostart/cloudsync.desktop',
    '.local/share/kio/servicemenus/cloudsync.desktop',
  ])
    expect(existsSync(join(computer.home, path)), path).toBe(true);
});

test('a wrong address or certificate file is explained, and can be corrected', async () => {
  const port = await findFreePorts(2);
  const portal = createServer((_, response) => response.end(MARKUP)).listen(port, '127.0.0.1');
  onTestFinished(() => void portal.close());
  await once(portal, 'listening');
  await start();
  for (const [address, explanation] of [
    [MARKUP, 'is not a web address'],
    [`http://127.0.0.1:${port + 1}`, /refused/i],
    [`http://127.0.0.1:${port}`, /is not CloudSync/],
    [cluster.address.replace('http://', ''), 'does not speak HTTPS'],
  ] as const) {
    await enter(address);
    await alert(explanation);
    expect(await page.getByLabel('Server address').inputValue()).toBe(address);
  }
  writeFileSync(join(files, 'notes.txt'), 'no certificate');
  await page.getByLabel('Certificate authority').setInputFiles(join(files, 'notes.txt'));
  await enter(cluster.address);
  await alert('holds no certificate');
  await page.getByLabel('Certificate authority').setInputFiles([]);
  await enter(cluster.address);
  await heading('Approve this computer');
});

test('a sign-in that is never approved, denied, or approved by somebody else saves nothing', async () => {
  const [computer, bob] = [await start(), await cluster.addPerson('bob')];
  await enter(cluster.address);
  await heading('Approve this computer');
  await button('Cancel').click();

  await enter(cluster.address);
  await answer(computer, ann, 'Deny');
  await alert('denied in the browser');

  await enter(cluster.address);
  await answer(computer, bob, 'Approve');
  await page.getByText(bob.login).waitFor();
  expect(await deviceNames(bob)).toContain('laptop');
  await button('No, that is not me').click();
  await heading('Sign in to CloudSync');
  expect([...(await deviceNames(ann)), ...(await deviceNames(bob))]).not.toContain('laptop');
  expect(existsSync(computer.credentials)).toBe(false);
});

test('a computer that was signed out signs in again, and sends what has waited', async () => {
  const computer = await Computer.syncing(ann);
  await computer.openApp();
  await heading('Up to date');
  const laptop = (await ann.api.devices()).find(({ name }) => name === 'laptop');
  await ann.api.send('DELETE', `/devices/${laptop?.id ?? ''}`);
  computer.write('unsent', 'unsent');
  await heading('Signed out, or no access');
  await page.getByRole('link', { name: 'Sign in again' }).click();
  expect(await page.getByLabel('Server address').inputValue()).toBe(cluster.address);
  await button('Continue').click();
  await answer(computer, ann, 'Approve');
  await button('Yes, continue').click();
  await heading('Up to date');
  await expect.poll(() => ann.home.text('/unsent')).toBe('unsent');
  await computer.program.run(['logout']);
  await heading('Sign in to CloudSync');
});
