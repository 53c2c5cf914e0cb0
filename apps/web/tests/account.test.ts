import { randomBytes } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { beforeEach, expect, test } from 'vitest';
import { Api } from './support/api';
import { expectAccessible, PASSWORD, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { authenticator } from './support/codes';
import { LiveLine } from './support/live';
import { holdNext } from './support/routes';
import { signOutDuringNext } from './support/sign-out';
import { cluster, page, setUpStage } from './support/stage';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee', email: 'ann@example.org' });
});

async function open(on = page) {
  await on.goto('/account');
  await signIn(on, ann.login);
  await on.getByText('Safari on iPhone').waitFor();
}

/** The value of a field with a copy button. */
const shown = async (label: string) => (await page.getByRole('textbox', { name: label }).textContent()) ?? '';
const deviceNames = async (api = ann.api) => (await api.devices()).map(({ name }) => name);

test('the name and email address can be changed, and other devices are signed out', async () => {
  await open();
  await screenshot(page, 'account');
  await expectAccessible(page);
  await page.getByLabel('Full name').fill('Ann ‮ <i>Lee</i>');
  await page.getByLabel('Email').fill('lee@example.org');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Profile saved.').waitFor();
  await page.getByRole('heading', { name: '<i>Lee</i>' }).waitFor();
  expect((await ann.api.session()).email).toBe('lee@example.org');
  await page.getByRole('button', { name: 'Sign out “Safari on iPhone”' }).click();
  await expect.poll(async () => deviceNames(await Api.of(page))).toEqual(['Chrome on Linux']);
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'account-phone');
  await expectAccessible(page);
});

test('an S3 key and an API token are shown once, with commands to paste', async () => {
  await open();
  await page.getByRole('button', { name: 'New S3 key' }).click();
  await page.getByLabel('Name', { exact: true }).fill('Backup of the laptop');
  await page.getByLabel('Maximum access').selectOption('Can edit');
  await page.getByLabel('Expires').selectOption('In 90 days');
  await screenshot(page, 'new-key');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('heading', { name: 'Your new key' }).waitFor();
  const secret = await shown('Secret key');
  expect(secret).toMatch(/^\w{32,}$/);
  expect(await shown('aws')).toContain(`AWS_SECRET_ACCESS_KEY=${secret}`);
  await screenshot(page, 'key');
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'key-phone');
  await expectAccessible(page);
  await page.getByRole('radio', { name: 'restic' }).check();
  expect(await shown('restic')).toContain(`${cluster.s3Address}/backup`);
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.getByRole('button', { name: 'Copy' }).nth(1).click();
  await page.getByRole('button', { name: 'Copied' }).waitFor();
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe(secret);
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByText(/S3 key · used .* expires/).waitFor();
  expect(await page.getByText(secret).count()).toBe(0);

  await page.getByRole('button', { name: 'New API token' }).click();
  await page.getByLabel('Name', { exact: true }).fill('Nightly');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Your new token' }).waitFor();
  const [, token = ''] = /curl -H 'Authorization: (Bearer \S+)'/.exec(await shown('Try it')) ?? [];
  const answer = await fetch(`${cluster.address}/api/v1/entries`, { headers: { Authorization: token } });
  expect(answer.status).toBe(200);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Revoke “Nightly”' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Revoke' }).click();
  await expect.poll(() => deviceNames()).not.toContain('Nightly');
  await screenshot(page, 'keys');
});

test('two-factor authentication can be turned on and off', async () => {
  await open();
  await page.getByRole('button', { name: 'Turn on 2FA' }).click();
  await page.getByRole('img', { name: 'QR image for your authenticator app' }).waitFor();
  const nextCode = authenticator(await shown('Or enter this key manually'));
  await page.getByRole('textbox', { name: 'Code' }).fill('000000');
  await screenshot(page, 'new-codes');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await page.getByText('Incorrect code.').waitFor();
  await page.getByRole('textbox', { name: 'Code' }).fill(nextCode());
  await page.keyboard.press('Enter');
  const codes = (await shown('Recovery codes')).split('\n');
  expect(codes).toHaveLength((await ann.api.session()).recovery_count);
  await screenshot(page, 'recovery-codes');
  await expectAccessible(page);
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Save as a file' }).click();
  expect(await readFile(await (await download).path(), 'utf8')).toBe(`${codes.join('\n')}\n`);
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByText(`${codes.length} recovery codes left`).waitFor();
  await page.getByRole('button', { name: 'Turn off 2FA' }).click();
  await page.getByRole('textbox', { name: 'Code' }).fill(nextCode());
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Turn on 2FA' }).waitFor();
  expect((await ann.api.session()).has_codes).toBe(false);
});

test('the page is available in German before sign-in', async () => {
  await page.goto('/account');
  await page.getByLabel('Language').selectOption('Deutsch');
  await page.getByRole('button', { name: 'Anmelden' }).waitFor();
  await screenshot(page, 'sign-in-german');
  await expectAccessible(page);
  await page.getByLabel('Name').fill(ann.login);
  await page.getByLabel('Passwort').fill(PASSWORD);
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Wo du angemeldet bist' }).waitFor();
  await screenshot(page, 'account-german');
  await page.getByRole('combobox', { name: 'Sprache' }).selectOption('English');
  await page.getByRole('heading', { name: 'Where you are signed in' }).waitFor();
});

test('a truncated invitation URL is reported', async () => {
  await page.goto('/join');
  await page.getByText('This link is incomplete').waitFor();
  await screenshot(page, 'join-cut-off');
  await expectAccessible(page);
});

test('a user signed out while typing signs in again and continues', async () => {
  const live = await LiveLine.tap(page);
  await open();
  await page.getByRole('button', { name: 'New API token' }).click();
  await page.getByLabel('Name', { exact: true }).fill('A long name that nobody likes to type twice');
  await signOutDuringNext(page, /^POST \/tokens/, live, ann.api);
  await page.keyboard.press('Enter');
  await page.getByText('You were signed out.').waitFor();
  await screenshot(page, 'signed-out');
  await page.keyboard.press('Escape');
  await expectAccessible(page);
  await page.keyboard.type(PASSWORD);
  await page.keyboard.press('Enter');
  await page.getByText('You were signed out.').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('heading', { name: 'Your new token' }).waitFor();
  expect(await deviceNames()).toContain('A long name that nobody likes to type twice');
});

test('storage use is totalled on demand, and the trash is one click away', async () => {
  for (const size of [3e6, 8e6]) await ann.home.write('/film.bin', randomBytes(size));
  await ann.home.write('/draft.txt', randomBytes(1.5e6));
  await ann.home.remove('/draft.txt');
  const { held } = await holdNext(page, /^GET \/usage/);
  await open();
  await page.getByText('Calculating storage use').waitFor();
  await (await held).continue();
  await page.getByText('would free up').waitFor();
  expect(await page.locator('.usage dd').allTextContents()).toEqual(['8 MB', '3 MB', '1.5 MB']);
  await screenshot(page, 'usage');
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'usage-phone-dark');
  await expectAccessible(page);
  await page.getByRole('link', { name: 'View trash' }).click();
  await page.getByRole('row', { name: /draft.txt/ }).waitFor();
});

test('signing a device out ends the tokens that it has made', async () => {
  await ann.api.post('/tokens', { name: 'Left behind' });
  await open();
  await page.getByRole('button', { name: /Sign out “Safari on iPhone/ }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/It has made “Left behind”/).waitFor();
  await expectAccessible(page);
  await dialog.getByRole('button', { name: 'Sign out' }).click();
  await expect.poll(() => page.getByText(/Left behind/).count()).toBe(0);
});
