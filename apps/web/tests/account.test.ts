import { readFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './browser';
import { devicesOf } from './cluster/account';
import type { Person } from './cluster/cluster';
import { cluster, page, setUpCluster } from './stage';

let ann: Person;

setUpCluster((cluster) => {
  ann = cluster.addPerson('ann', 'Ann Lee', { email: 'ann@example.org' });
});

async function open(on = page) {
  await on.goto('/account');
  await signIn(on, 'ann');
  await on.getByText('Safari on iPhone').waitFor();
}

/** The value of a field with a copy button. */
const shown = (label: string) => page.getByRole('textbox', { name: label }).textContent();

test('the name and email address can be changed, and other devices are signed out', async () => {
  await open();
  await screenshot(page, 'account');
  await expectAccessible(page);
  await page.getByLabel('Full name').fill('Ann ‮ <i>Lee</i>');
  await page.getByLabel('Email').fill('lee@example.org');
  await page.getByRole('button', { name: 'Save' }).click();
  await page.getByText('Profile saved.').waitFor();
  await page.getByRole('heading', { name: '<i>Lee</i>' }).waitFor();
  expect(ann.email).toBe('lee@example.org');
  await page.getByRole('button', { name: 'Sign out “Safari on iPhone”' }).click();
  await expect.poll(() => devicesOf(ann).length).toBe(1);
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
  expect(await shown('aws')).toContain('AWS_SECRET_ACCESS_KEY=kept-by-nobody-else');
  await screenshot(page, 'key');
  await expectAccessible(page);
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'key-phone');
  await expectAccessible(page);
  await page.getByRole('radio', { name: 'restic' }).check();
  expect(await shown('restic')).toContain(':7480/backup');
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.getByRole('button', { name: 'Copy' }).nth(1).click();
  await page.getByRole('button', { name: 'Copied' }).waitFor();
  expect(await page.evaluate('navigator.clipboard.readText()')).toBe('kept-by-nobody-else');
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByText(/S3 key · used .* expires/).waitFor();
  expect(await page.getByText('kept-by-nobody-else').count()).toBe(0);

  await page.getByRole('button', { name: 'New API token' }).click();
  await page.getByLabel('Name', { exact: true }).fill('Nightly');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: 'Your new token' }).waitFor();
  expect(await shown('Try it')).toContain("curl -H 'Authorization: Bearer token-of-a-script'");
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Revoke “Nightly”' }).click();
  await expect.poll(() => devicesOf(ann).some(({ name }) => name === 'Nightly')).toBe(false);
  await screenshot(page, 'keys');
});

test('two-factor authentication can be turned on and off', async () => {
  await open();
  await page.getByRole('button', { name: 'Turn on 2FA' }).click();
  await page.getByRole('img', { name: 'QR image for your authenticator app' }).waitFor();
  await page.getByRole('textbox', { name: 'Code' }).fill('000000');
  await screenshot(page, 'new-codes');
  await expectAccessible(page);
  await page.keyboard.press('Enter');
  await page.getByText('wrong code').waitFor();
  await page.getByRole('textbox', { name: 'Code' }).fill('123456');
  await page.keyboard.press('Enter');
  await page.getByText('kite-4711-plum').waitFor();
  await screenshot(page, 'recovery-codes');
  await expectAccessible(page);
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Save as a file' }).click();
  expect(await readFile(await (await download).path(), 'utf8')).toBe('kite-4711-plum\noak-0815-reed\n');
  await page.getByRole('button', { name: 'Done' }).click();
  await page.getByText('2 recovery codes left').waitFor();
  await page.getByRole('button', { name: 'Turn off 2FA' }).click();
  await page.getByRole('textbox', { name: 'Code' }).fill('123456');
  await page.keyboard.press('Enter');
  await page.getByRole('button', { name: 'Turn on 2FA' }).waitFor();
  expect(ann.code).toBeUndefined();
});

test('the page is available in German before sign-in', async () => {
  await page.goto('/account');
  await page.getByLabel('Language').selectOption('Deutsch');
  await page.getByRole('button', { name: 'Anmelden' }).waitFor();
  await screenshot(page, 'sign-in-german');
  await expectAccessible(page);
  await page.getByLabel('Name').fill('ann');
  await page.getByLabel('Passwort').fill('secret');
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
  await open();
  await page.getByRole('button', { name: 'New API token' }).click();
  await page.getByLabel('Name', { exact: true }).fill('A long name that nobody likes to type twice');
  cluster.sessions.clear();
  await page.keyboard.press('Enter');
  await page.getByText('You were signed out.').waitFor();
  await screenshot(page, 'signed-out');
  await page.keyboard.press('Escape');
  await expectAccessible(page);
  await page.keyboard.type('secret');
  await page.keyboard.press('Enter');
  await page.getByText('You were signed out.').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Create' }).click();
  await page.getByRole('heading', { name: 'Your new token' }).waitFor();
  expect(devicesOf(ann).at(-1)?.name).toBe('A long name that nobody likes to type twice');
});

test('storage use is totalled on demand, and the trash is one click away', async () => {
  ann.home.write(['draft.txt'], Buffer.from('…'), 'ann');
  ann.home.remove(['draft.txt'], 'ann');
  const json = { newest: 8e6, old: 3e6, trash: 1.5e6, purgeable: 4.5e6 };
  let answer = () => {};
  const isAsked = new Promise<void>((done) => (answer = done));
  await page.route('**/api/v1/usage', async (route) => {
    await isAsked;
    await route.fulfill({ json });
  });
  await open();
  await page.getByText('Calculating storage use').waitFor();
  answer();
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
