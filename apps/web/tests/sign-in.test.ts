/** The pages before sign-in, on a node that has a name and a logo and sends mail. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, inject, test } from 'vitest';
import type { Invited } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, PASSWORD, screenshot, signIn } from './support/browser';
import { Cluster, type Person } from './support/cluster';
import { turnOnCodes } from './support/codes';
import { Mailbox } from './support/mail';
import { png } from './support/samples';
import { Server } from './support/server';
import { cluster, moveTo, page, setUpStage } from './support/stage';

const CHOSEN = 'another long secret';

let mailbox: Mailbox;
let server: Server;
let ann: Person;
let email: string;
let count = 0;

setUpStage();
beforeAll(async () => {
  mailbox = await Mailbox.start();
  const directory = mkdtempSync(join(tmpdir(), 'cloudsync-site-'));
  const [logo, config] = [join(directory, 'logo.png'), join(directory, 'up.toml')];
  writeFileSync(logo, png(96, 64));
  const web = `[web]\naddress = "http://localhost"\nname = "Harbour & Sons"\nlogo_file = "${logo}"\n`;
  writeFileSync(config, web + mailbox.settings);
  server = await Server.create(inject('sharedServer').binary, ['--config', config, '--no-search']);
  return async () => {
    await server.remove();
    mailbox.stop();
    rmSync(directory, { recursive: true });
  };
});
beforeEach(async () => {
  mailbox.isRefusing = false;
  await moveTo(new Cluster(server.access, String(++count)));
  email = `${cluster.unique('lee')}@example.org`;
  ann = await cluster.addPerson('ann', { name: 'Ann Lee', email });
});

const button = (name: string) => page.getByRole('button', { name });
const heading = (name: string) => page.getByRole('heading', { name }).waitFor();

/** Opens a link as a new document, whatever the address that the node gives itself. */
async function follow({ pathname, hash }: URL) {
  await page.goto('about:blank');
  await page.goto(pathname + hash);
}

async function choosePassword(password: string) {
  await page.getByLabel('New password').fill(password);
  await page.keyboard.press('Enter');
}

async function invite(): Promise<Invited> {
  const invited = await ann.api.post<Invited>('/invitations', { email: `carol${count}@example.org` });
  await ann.home.mkdir('/Regatta');
  await ann.home.share('/Regatta', { [invited.login]: 'editor' });
  return invited;
}

test("the organisation's name and logo are on the sign-in page, in the app, in tabs and on a guest's page", async () => {
  const expectBrand = async (title: string) => {
    await expect.poll(() => page.title()).toBe(`${title} – Harbour & Sons`);
    const logo = page.locator('.brand', { hasText: 'Harbour & Sons' }).locator('img').first();
    await expect.poll(() => logo.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(96);
  };
  await ann.home.mkdir('/Regatta');
  await page.goto(await ann.home.link('/Regatta', 'viewer'));
  await expectBrand('Regatta');
  await page.goto('/');
  await expectBrand('Sign in');
  await screenshot(page, 'brand-sign-in');
  await expectAccessible(page);
  await signIn(page, ann.login);
  await expectBrand('My files');
  await page.getByRole('link', { name: 'Trash' }).click();
  await expectBrand('Trash');
  await screenshot(page, 'brand-shell');
});

test('a forgotten password is replaced by mail, once', async () => {
  await page.goto('/');
  await page.getByLabel('Username').fill(email);
  await button('Forgot your password?').click();
  await screenshot(page, 'forgot');
  await expectAccessible(page);
  await button('Email me a link').click();
  await heading('Check your email');
  await screenshot(page, 'forgot-asked');
  const { link } = await mailbox.next(email);
  await follow(link);
  await choosePassword('short');
  await page.getByText('Passwords must be at least 8 characters.').waitFor();
  await screenshot(page, 'reset');
  await expectAccessible(page);
  await choosePassword(CHOSEN);
  await page.getByText('This folder is empty').waitFor();
  expect(new URL(page.url()).hash).toBe('');
  await expect(ann.api.session(), 'her other devices stay signed in').resolves.toBeDefined();
  await expect(Api.signIn(cluster.address, ann.login, PASSWORD)).rejects.toThrow('wrong_password');

  await follow(link);
  await choosePassword('a third long secret');
  await heading('This link no longer works');
  await expect(Api.signIn(cluster.address, ann.login, CHOSEN)).resolves.toBeDefined();
  await button('Get a new link').click();
  expect(await page.getByLabel('Username or email').inputValue()).toBe(ann.login);
});

test('a new password does not replace the second factor', async () => {
  const [recoveryCode = ''] = await turnOnCodes(ann.api);
  await new Api(cluster.address, '').post('/password/forgot', { login: ann.login });
  await follow((await mailbox.next(email)).link);
  await choosePassword(CHOSEN);
  await page.getByText('Your password has been changed.').waitFor();
  await signIn(page, ann.login, CHOSEN);
  await page.getByLabel('Code').fill(recoveryCode);
  await page.keyboard.press('Enter');
  await page.getByText('This folder is empty').waitFor();
});

test('without mail, the sign-in and account pages say whom to ask', async () => {
  await moveTo(new Cluster(inject('sharedServer'), `-no-mail-${Date.now()}`));
  const bob = await cluster.addPerson('bob');
  await bob.api.post('/profile', { email: `${bob.login}@example.org` });
  await page.goto('/account');
  await expect.poll(() => page.title()).toBe('Sign in – CloudSync');
  await page.getByText('Forgot your password? An administrator can reset it.').waitFor();
  await signIn(page, bob.login);
  await page.getByText('Ask an administrator to confirm it').waitFor();
});

test('a new address counts once the mailed link is opened by its account', async () => {
  const [address, bob] = [`new-${email}`, await cluster.addPerson('bob')];
  await ann.api.lendTo(page);
  await page.goto('/account');
  await page.getByText('Confirmed. Others can find you').waitFor();
  mailbox.isRefusing = true;
  await page.getByLabel('Email').fill(address);
  await page.keyboard.press('Enter');
  await page.getByText('The mail server has refused this email.').waitFor();
  await screenshot(page, 'address-refused');
  expect(await page.getByText('A link was sent').count()).toBe(0);
  mailbox.isRefusing = false;
  await button('Send a confirmation link').click();
  await page.getByText(`A link was sent to ${address}.`).waitFor();
  await screenshot(page, 'address-unconfirmed');
  await expectAccessible(page);

  const { link } = await mailbox.next(address);
  await bob.api.lendTo(page);
  await follow(link);
  await page.getByText(`was meant for another account than ${bob.login}`).waitFor();
  expect((await ann.api.session()).is_email_confirmed).toBe(false);
  await page.context().clearCookies();
  await follow(link);
  await signIn(page, ann.login);
  await heading('Address confirmed');
  await screenshot(page, 'address-confirmed');
  await expectAccessible(page);
  expect(await ann.api.session()).toMatchObject({ email: address, is_email_confirmed: true });
});

test('a mailed invitation names the inviter and the folder, and confirms the address', async () => {
  const { login } = await invite();
  const { link } = await mailbox.next(login);
  await follow(link);
  await heading('Ann Lee invited you');
  expect(await page.getByRole('listitem').allTextContents()).toEqual(['Regatta']);
  await screenshot(page, 'join-mailed');
  await expectAccessible(page);
  await choosePassword(CHOSEN);
  await page.getByRole('link', { name: /Regatta/ }).waitFor();
  expect(await (await Api.of(page)).session()).toMatchObject({ invited_by: null, is_email_confirmed: true });
  await follow(link);
  await page.getByText('This invitation has already been used').waitFor();
});

test('an inviter who accepts their own invitation loses the account to the owner of the address', async () => {
  const { login, url } = await invite();
  await ann.api.lendTo(page);
  await follow(new URL(url));
  await page.getByText(`You are signed in as ${ann.login}.`).waitFor();
  expect((await (await Api.of(page)).session()).login).toBe(ann.login);
  await choosePassword('known to the inviter');
  await page.getByRole('link', { name: /Regatta/ }).waitFor();
  const usurped = await Api.of(page);
  expect(await usurped.session()).toMatchObject({ login, is_email_confirmed: false });

  await page.context().clearCookies();
  await follow((await mailbox.next(login)).link);
  await button('Get a new link').click();
  await button('Email me a link').click();
  await follow((await mailbox.next(login)).link);
  await choosePassword(CHOSEN);
  await page.getByText('This folder is empty').waitFor();
  expect(await (await Api.of(page)).session()).toMatchObject({ login, invited_by: null });
  await expect(usurped.session()).rejects.toThrow('sign_in_needed');
});
