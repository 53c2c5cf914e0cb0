import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, openPage, screenshot, signIn } from './browser';
import type { Space } from './cluster/space';
import { browser, cluster, page, setUpCluster } from './stage';

let home: Space;
let ann: Page;

setUpCluster((cluster) => {
  home = cluster.addPerson('ann', 'Ann Lee').home;
  cluster.addPerson('bob', '', { password: 'first', isTemporary: true, code: '123456' });
  home.mkdir(['Plans', 'Garden'], true);
  home.write(['Plans', 'roof.txt'], Buffer.from('tiles'), 'ann');
});
beforeEach(() => {
  ann = page;
});

async function openFolder() {
  await ann.goto('/files/Plans');
  await signIn(ann, 'ann');
  await ann.getByRole('row', { name: /roof.txt/ }).waitFor();
}

test('sign-in handles a wrong password, a code and an initial password, then sign-out', async () => {
  await ann.goto('/files/Plans');
  await signIn(ann, 'bob', 'wrong');
  await ann.getByRole('alert').getByText('wrong name or password').waitFor();
  await screenshot(ann, 'wrong-password');
  await signIn(ann, 'bob', 'first');
  await ann.getByLabel('Code').fill('123456');
  await screenshot(ann, 'code');
  await expectAccessible(ann);
  await ann.keyboard.press('Enter');
  await ann.getByLabel('New password').fill('a better one');
  await screenshot(ann, 'choose-password');
  await expectAccessible(ann);
  await ann.keyboard.press('Enter');
  // The URL is unchanged, and Bob has no such folder.
  await ann.getByText('/Plans does not exist').waitFor();
  await ann.getByRole('button', { name: 'bob' }).click();
  await ann.getByRole('menuitem', { name: 'Account' }).click();
  await ann.getByText('Safari on iPhone').waitFor();
  await screenshot(ann, 'account');
  await expectAccessible(ann);
  await ann.getByRole('button', { name: 'bob' }).click();
  await ann.getByRole('menuitem', { name: 'Sign out' }).click();
  await ann.getByRole('heading', { name: 'Sign in' }).waitFor();
  expect(cluster.sessions.size).toBe(0);
});

test('a folder is shared, seen by the recipient, and unshared', async () => {
  Object.assign(cluster.people.get('bob') ?? {}, { isTemporary: false, code: undefined });
  const bob = await openPage(browser, cluster.address);
  await bob.goto('/shared');
  await signIn(bob, 'bob', 'first');
  await bob.getByText('Nothing yet').waitFor();
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByLabel('Names').fill('bob nobody');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await ann.getByText('there is no nobody').waitFor();
  await ann.getByRole('combobox', { name: 'Access level for bob' }).selectOption('viewer');
  await screenshot(ann, 'share');
  await expectAccessible(ann);
  await bob.getByRole('link', { name: /Plans/ }).waitFor();
  await screenshot(bob, 'shared');
  await bob.getByRole('link', { name: /Plans/ }).click();
  await bob.getByRole('row', { name: /roof.txt/ }).waitFor();
  expect(await bob.getByRole('button', { name: 'Upload' }).count()).toBe(0);
  await ann.getByRole('combobox', { name: 'Access level for bob' }).selectOption('editor');
  await bob.getByRole('button', { name: 'Upload' }).waitFor();
  await ann.getByRole('button', { name: 'Remove bob' }).click();
  await bob.getByText('ask its owner for access').waitFor();
  expect(await bob.getByRole('row').count()).toBe(0);
});

test('a thousand names take one request, groups are suggested, and access is explained', async () => {
  cluster.addPerson('group/design', 'bob cy');
  for (let number = 0; number < 1000; number++) cluster.addPerson(`p${number}@example.org`, '');
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  const names = ann.getByLabel('Names');
  await names.fill('des');
  await ann.getByRole('option', { name: 'design' }).waitFor();
  await screenshot(ann, 'share-offers');
  await expectAccessible(ann);
  await ann.keyboard.press('Enter');
  expect(await names.inputValue()).toBe('group/design, ');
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
  await ann.getByText('there is no nobody').waitFor();
  expect(await names.inputValue()).toBe('nobody');
  expect(cluster.requestLog.filter((line) => line.startsWith('POST /access'))).toHaveLength(1);
  await ann.getByText('Does someone else have access?').click();
  await ann.getByLabel('Who', { exact: true }).fill('cy');
  await ann.keyboard.press('Enter');
  await ann.getByText('Through the group design, added by ann: can edit').waitFor();
  await screenshot(ann, 'share-why');
  await ann.setViewportSize({ width: 390, height: 844 });
  await ann.getByRole('button', { name: /^design/ }).click();
  await screenshot(ann, 'share-phone');
});

test('typed text is restored after signing in', async () => {
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByLabel('Names').fill('bob, carol@example.org');
  cluster.sessions.clear();
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await signIn(ann, 'ann');
  await ann.locator('input[type=password]').waitFor({ state: 'detached' });
  expect(await ann.getByLabel('Names').inputValue()).toBe('bob, carol@example.org');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
  await ann.getByLabel('Access level for bob').waitFor();
});

test('a member leaves a shared folder', async () => {
  const plans = cluster.addSpace('Plans <i>2027</i>', 'mira');
  plans.grants.set('ann', { who: 'ann', role: 'editor', since: 0, until: null });
  await ann.goto('/shared');
  await signIn(ann, 'ann');
  await ann.getByRole('button', { name: 'Leave Plans' }).click();
  await screenshot(ann, 'leave');
  await expectAccessible(ann);
  await ann.getByRole('button', { name: 'Leave', exact: true }).click();
  await ann.getByText('You have left “Plans <i>2027</i>”.').waitFor();
  await ann.getByText('Nothing yet').waitFor();
  await screenshot(ann, 'shared-nothing');
});

test('a new user is invited, chooses a password, and finds the share', async () => {
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByLabel('Names').fill('carol@example.org');
  await ann.getByRole('dialog').getByRole('button', { name: 'Share' }).click();
  await ann.getByText('carol@example.org does not have an account.').waitFor();
  await ann.getByRole('button', { name: 'Invite' }).click();
  const address = await ann.getByLabel('Send this to carol@example.org').inputValue();
  await screenshot(ann, 'invited');
  await expectAccessible(ann);
  const carol = await openPage(browser, cluster.address);
  await carol.goto(address);
  await carol.getByLabel('New password').waitFor();
  await screenshot(carol, 'join');
  await expectAccessible(carol);
  await carol.getByLabel('New password').fill('carol likes long words');
  await carol.keyboard.press('Enter');
  await carol.getByRole('link', { name: /Plans/ }).waitFor();
  expect(new URL(carol.url()).hash).toBe('');
  expect(cluster.people.get('carol@example.org')?.password).toBe('carol likes long words');
  const again = await openPage(browser, cluster.address);
  await again.goto(address);
  await again.getByLabel('New password').fill('a second time');
  await again.keyboard.press('Enter');
  await again.getByText('This invitation has already been used.').waitFor();
});

test('a link with a password opens in a private window, until it is removed', async () => {
  await openFolder();
  await ann.getByRole('button', { name: 'Share' }).click();
  await ann.getByRole('button', { name: 'Create a link' }).click();
  await ann.getByLabel('Anyone with the link').selectOption('editor');
  await ann.getByLabel('Password (optional)').fill('open sesame');
  await ann.getByLabel('Expires').selectOption('In a week');
  await ann.getByLabel('Download limit').fill('3');
  await screenshot(ann, 'link-form');
  await ann.getByRole('button', { name: 'Create link' }).click();
  const address = await ann.getByLabel('New link').inputValue();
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
  await expectAccessible(guest);
  const download = guest.waitForEvent('download');
  await guest.getByRole('button', { name: 'Download all' }).click();
  expect((await download).suggestedFilename()).toBe('Plans.zip');
  expect(cluster.links[0]).toMatchObject({ download_limit: 3, download_count: 1 });
  await ann.getByText('Link activity').click();
  await ann.getByText('Downloaded /').waitFor();
  await screenshot(ann, 'link-log');
  await guest
    .getByLabel('Files to upload')
    .setInputFiles({ name: 'a', mimeType: '', buffer: Buffer.from('hello') });
  await guest.getByRole('row', { name: /^a / }).waitFor();
  expect(home.mustFind(['Plans', 'a']).versions[0]?.bytes.toString()).toBe('hello');

  await ann.getByRole('button', { name: 'Remove this link' }).click();
  await expect.poll(() => cluster.links.length).toBe(0);
  await guest.getByText(/this link has (ended|expired)/i).waitFor();
});
