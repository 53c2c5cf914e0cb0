import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import type { Authenticator, RecoveryCodes } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, openPage, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { authenticator } from './support/codes';
import { LiveLine } from './support/live';
import { logRequests } from './support/routes';
import { removeLink, shareWith } from './support/sharing';
import { signOutDuringNext } from './support/sign-out';
import { browser, cluster, page, setUpStage, startOwnCluster } from './support/stage';

let owner: Person;
let ann: Page;

setUpStage();
beforeEach(addAnn);

async function addAnn() {
  ann = page;
  owner = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await owner.home.mkdir('/Plans/Garden');
  await owner.home.write('/Plans/roof.txt', 'tiles');
}

async function openFolder() {
  await ann.goto('/files/Plans');
  await signIn(ann, owner.login);
  await ann.getByRole('row', { name: /roof.txt/ }).waitFor();
}

test('sign-in handles a wrong password, a code and an initial password, then sign-out', async () => {
  const { login, password } = await cluster.addAccount('bob');
  const first = await Api.signIn(cluster.address, login, password);
  const { secret, sealed } = await first.post<Authenticator>('/codes/new');
  const nextCode = authenticator(secret);
  const { codes } = await first.post<RecoveryCodes>('/codes', { code: nextCode(), sealed });
  await ann.goto('/files/Plans');
  await signIn(ann, login, 'wrong');
  await ann.getByRole('alert').getByText('Incorrect username or password.').waitFor();
  await screenshot(ann, 'wrong-password');
  await signIn(ann, login, password);
  await ann.getByLabel('Code').fill(nextCode());
  await screenshot(ann, 'code');
  await expectAccessible(ann);
  await ann.keyboard.press('Enter');
  await ann.getByLabel('Your name').fill('Bob Ray');
  await ann.getByLabel('New password').fill('short');
  await ann.keyboard.press('Enter');
  await ann.getByText('Passwords must be at least 8 characters.').waitFor();
  await ann.getByLabel('New password').fill('a better one');
  await screenshot(ann, 'choose-password');
  await expectAccessible(ann);
  await ann.keyboard.press('Enter');
  // The URL is unchanged, and Bob has no such folder.
  await ann.getByText('“Plans” does not exist').waitFor();
  // A new password signs other devices out, so his phone signs in after it.
  const phone = await Api.signIn(cluster.address, login, 'a better one', codes[0]);
  await ann.getByRole('button', { name: `Bob Ray ${login}` }).click();
  await ann.getByRole('menuitem', { name: 'Account' }).click();
  await ann.getByText('Safari on iPhone').waitFor();
  await screenshot(ann, 'account');
  await expectAccessible(ann);
  await ann.getByRole('button', { name: login }).click();
  await ann.getByRole('menuitem', { name: 'Sign out' }).click();
  await ann.getByRole('heading', { name: 'Sign in' }).waitFor();
  expect((await phone.devices()).map(({ name }) => name)).toEqual(['Safari on iPhone']);
});

test('a folder is shared, seen by the recipient, and unshared', async () => {
  const { login } = await cluster.addPerson('bob');
  const bob = await openPage(browser, cluster.address);
  await bob.goto('/shared');
  await signIn(bob, login);
  await bob.getByText('Nothing yet').waitFor();
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await shareWith(ann, `${login}, nobody`);
  await ann.getByText('No one called “nobody” was found.').waitFor();
  await ann.getByRole('combobox', { name: `Access level for ${login}` }).selectOption('viewer');
  await screenshot(ann, 'share');
  await expectAccessible(ann);
  await bob.getByRole('link', { name: /Plans/ }).waitFor();
  await screenshot(bob, 'shared');
  await bob.getByRole('link', { name: /Plans/ }).click();
  await bob.getByRole('row', { name: /roof.txt/ }).waitFor();
  await expect.poll(() => bob.getByRole('button', { name: 'Upload' }).count()).toBe(0);
  await ann.getByRole('combobox', { name: `Access level for ${login}` }).selectOption('editor');
  await bob.getByRole('button', { name: 'Upload' }).waitFor();
  await ann.getByRole('button', { name: `Remove ${login}` }).click();
  await bob.getByText('ask its owner for access').waitFor();
  expect(await bob.getByRole('row').count()).toBe(0);
});

test(
  'a thousand names take one request, groups are suggested, and access is explained',
  { timeout: 600_000 },
  async () => {
    await startOwnCluster();
    await addAnn();
    await cluster.importAccounts([
      'bob',
      'cy',
      ...Array.from({ length: 1000 }, (_, number) => `p${number}@example.org`),
    ]);
    await cluster.addGroup('design', 'bob', 'cy');
    const requests = logRequests(ann);
    await openFolder();
    await ann.getByRole('button', { name: 'Share' }).click();
    const names = ann.getByLabel('Names');
    await names.fill('des');
    await ann.getByRole('option', { name: 'design' }).waitFor();
    await screenshot(ann, 'share-offers');
    await expectAccessible(ann);
    await ann.keyboard.press('Enter');
    await ann.getByRole('list', { name: 'Recipients' }).getByText('design').waitFor();
    const list = Array.from({ length: 1000 }, (_, number) => `"Lee, P" <p${number}@example.org>`).join('\n');
    await names.evaluate((field, text) => {
      const data = new DataTransfer();
      data.setData('text/plain', text);
      field.dispatchEvent(
        new ClipboardEvent('paste', { clipboardData: data, bubbles: true, cancelable: true }),
      );
    }, `${list}\nnobody\n`);
    await ann.getByText('1,002 names').waitFor();
    await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
    await ann.getByText('No one called “nobody” was found.').waitFor();
    await expect.poll(() => names.inputValue()).toBe('nobody');
    expect(requests.filter((line) => line.startsWith('POST /access'))).toHaveLength(1);
    await ann.getByText('Does someone else have access?').click();
    await ann.getByLabel('Who', { exact: true }).fill('cy');
    await ann.keyboard.press('Enter');
    await ann.getByText('Through the group design, added by Ann Lee: can edit').waitFor();
    await screenshot(ann, 'share-why');
    await ann.setViewportSize({ width: 390, height: 844 });
    await ann.getByRole('button', { name: /^design/ }).click();
    await screenshot(ann, 'share-phone');
  },
);

test('typed text is restored after signing in', async () => {
  const { login } = await cluster.addAccount('bob');
  const live = await LiveLine.tap(ann);
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByLabel('Names').fill(`${login}, carol@example.org`);
  await ann.keyboard.press('Enter');
  await signOutDuringNext(ann, /^POST \/shares/, live, owner.api);
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await signIn(ann, owner.login);
  await ann.locator('input[type=password]').waitFor({ state: 'detached' });
  expect(await ann.locator('.chips .name').allTextContents()).toEqual([login, 'carol@example.org']);
  await ann.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
  await ann.getByLabel(`Access level for ${login}`).waitFor();
});

test('a member leaves a shared folder', async () => {
  const { home } = await cluster.addPerson('mira');
  await home.mkdir('/Plans <i>2027');
  await home.share('/Plans <i>2027', { [owner.login]: 'editor' });
  await ann.goto('/shared');
  await signIn(ann, owner.login);
  await ann.getByRole('button', { name: 'Leave Plans' }).click();
  await screenshot(ann, 'leave');
  await expectAccessible(ann);
  await ann.getByRole('button', { name: 'Leave', exact: true }).click();
  await ann.getByText('You have left “Plans <i>2027”.').waitFor();
  await ann.getByText('Nothing yet').waitFor();
  await screenshot(ann, 'shared-nothing');
});

test('a new user is invited, chooses a password, and finds the share', async () => {
  const email = `${cluster.unique('carol')}@example.org`;
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await shareWith(ann, email);
  await ann.getByText(`${email} does not have an account.`).waitFor();
  await ann.getByRole('button', { name: 'Invite' }).click();
  const address = await ann.getByLabel(`Send this to ${email}`).inputValue();
  await screenshot(ann, 'invited');
  await expectAccessible(ann);
  const carol = await openPage(browser, cluster.address);
  await carol.goto(address);
  await carol.getByLabel('New password').waitFor();
  await screenshot(carol, 'join');
  await expectAccessible(carol);
  await carol.getByLabel('Your name').fill('Carol Diaz');
  await carol.getByLabel('New password').fill('carol likes long words');
  await carol.keyboard.press('Enter');
  await carol.getByRole('link', { name: /Plans/ }).waitFor();
  await carol.getByRole('button', { name: 'Carol Diaz' }).waitFor();
  expect(new URL(carol.url()).hash).toBe('');
  await expect(Api.signIn(cluster.address, email, 'carol likes long words')).resolves.toBeDefined();
  const again = await openPage(browser, cluster.address);
  await again.goto(address);
  await again.getByText('This invitation has already been used or has expired.').waitFor();
});

test('a link with a password opens in a private window, until it is removed', async () => {
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByRole('button', { name: 'Create a public link' }).click();
  await ann.getByLabel('Anyone with the link').selectOption('editor');
  await ann.getByLabel('Password (optional)').fill('open sesame');
  await ann.getByLabel('Expires').selectOption('In a week');
  await ann.getByLabel('Download limit').fill('3');
  await screenshot(ann, 'link-form');
  await ann.getByRole('button', { name: 'Create public link' }).click();
  const address = await ann.getByLabel('New public link').inputValue();
  await screenshot(ann, 'link-made');
  await expectAccessible(ann);

  const guest = await openPage(browser, cluster.address);
  await guest.goto(address);
  await guest.getByRole('textbox', { name: 'Password' }).fill('wrong');
  await guest.keyboard.press('Enter');
  await guest.getByRole('alert').waitFor();
  await screenshot(guest, 'link-password');
  await guest.getByRole('textbox', { name: 'Password' }).fill('open sesame');
  await guest.keyboard.press('Enter');
  await guest.getByRole('row', { name: /roof.txt/ }).waitFor();
  await screenshot(guest, 'link');
  const download = guest.waitForEvent('download');
  await guest.getByRole('button', { name: 'Download all' }).click();
  expect(await (await download).failure()).toBeNull();
  await expect
    .poll(() => owner.home.links('/Plans'))
    .toMatchObject([{ download_limit: 3, download_count: 1 }]);
  await ann.getByText('Link activity').click();
  await ann.getByText('Downloaded /').waitFor();
  await screenshot(ann, 'link-log');
  await guest
    .getByLabel('Files to upload')
    .setInputFiles({ name: 'a', mimeType: '', buffer: Buffer.from('hello') });
  await guest.getByRole('row', { name: /^a / }).waitFor();
  expect(await owner.home.text('/Plans/a')).toBe('hello');

  await removeLink(ann.getByRole('button', { name: 'Remove this link' }));
  await expect.poll(() => owner.home.links('/Plans')).toEqual([]);
  await guest.getByText(/this link has (ended|expired)/i).waitFor();
});

test('the page of a link and its archive are named after the folder', async () => {
  await page.goto(await owner.home.link('/Plans', 'editor'));
  await page.getByRole('row', { name: /roof.txt/ }).waitFor();
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download all' }).click();
  expect((await download).suggestedFilename()).toBe('Plans.zip');
  expect(await page.getByRole('heading', { level: 1 }).textContent()).toBe('Plans');
  await expectAccessible(page);
});
