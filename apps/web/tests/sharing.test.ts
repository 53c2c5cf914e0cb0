import { readFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import type { Access, AccessChanges } from '../src/api/schema';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { logRequests } from './support/routes';
import { png, webm } from './support/samples';
import { removeLink, shareWith } from './support/sharing';
import { cluster, page, reopen, setUpStage } from './support/stage';

const PHONE = { width: 390, height: 844 };

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await ann.home.mkdir('/Plans/Garden');
  await ann.home.write('/Plans/roof.txt', 'tiles');
});

const button = (name: string) => page.getByRole('button', { name, exact: true });
const dialog = () => page.getByRole('dialog');

async function openDialog(address = '/files/Plans') {
  await ann.api.lendTo(page);
  await page.goto(address);
  await button('Share this folder').click();
  await page.getByRole('list', { name: 'People with access' }).waitFor();
}

test('a name is never split into accounts, and nothing is granted before it is confirmed', async () => {
  const { login } = await cluster.addAccount('lee');
  const requests = logRequests(page);
  await openDialog();
  expect(await button('Share').count()).toBe(0);
  await page.getByLabel('Names').fill(`${login} miller`);
  await page.keyboard.press('Enter');
  await button('Choose').click();
  await page.getByText(`No match for “${login} miller”.`).waitFor();
  expect(await page.getByRole('list', { name: 'Recipients' }).count()).toBe(0);
  await screenshot(page, 'picker-unknown');
  await page.getByLabel('Names').fill(login);
  await page.keyboard.press('Enter');
  await page.getByRole('list', { name: 'Recipients' }).getByText(login).waitFor();
  await expectAccessible(page);
  expect(requests.filter((line) => /^POST (?!\/marks|\/sizes)/.test(line))).toEqual([]);
  await button('Share').click();
  await page.getByLabel(`Access level for ${login}`).waitFor();
  const { ns } = await ann.home.entry('/Plans');
  expect((await ann.api.get<Access>('/access', { ns })).grants).toMatchObject([
    { who: login, role: 'editor' },
  ]);
});

test('people are found by name or confirmed address, and listed by name', async () => {
  const [family, email] = [cluster.unique('Ray').replace('-', ''), `${cluster.unique('fay')}@example.org`];
  const bob = await cluster.addAccount('bob', { name: `Bob ${family}` });
  const fay = await cluster.addAccount('f', { name: `Fay ${family}`, email });
  await openDialog();
  await page.getByLabel('Names').fill(family.toLowerCase());
  await page.getByRole('option', { name: `Fay ${family}` }).waitFor();
  await screenshot(page, 'picker-suggestions');
  await page.getByRole('option', { name: `Bob ${family}` }).click();
  expect(await page.locator('.chips .name').allTextContents()).toEqual([`Bob ${family}`]);
  await screenshot(page, 'picker-chips');
  await page.keyboard.press('Backspace');
  expect(await page.locator('.chips').count()).toBe(0);
  await shareWith(page, `${bob.login}, ${email}`);
  await page.getByLabel(`Access level for Fay ${family}`).waitFor();
  expect(await button('Invite').count()).toBe(0);
  const { ns } = await ann.home.entry('/Plans');
  const { grants } = await ann.api.get<Access>('/access', { ns });
  expect(grants.map(({ who }) => who).sort()).toEqual([bob.login, fay.login]);
});

test('sharing with someone whom another person invited takes a second step', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  const email = `${cluster.unique('newhire')}@example.org`;
  await bob.api.post('/invitations', { email });
  await openDialog();
  await page.getByLabel('Names').fill(email);
  await page.getByRole('option', { name: 'Invited by Bob Ray, pending' }).click();
  await button('Share').click();
  await page.getByText(`Bob Ray invited ${email}`).waitFor();
  await screenshot(page, 'share-unconfirmed');
  await expectAccessible(page);
  const { ns } = await ann.home.entry('/Plans');
  expect((await ann.api.get<Access>('/access', { ns })).grants).toEqual([]);
  await button('Share anyway').click();
  await page.getByRole('list', { name: 'People with access' }).getByText('Invited by Bob Ray').waitFor();
  expect((await ann.api.get<Access>('/access', { ns })).grants).toMatchObject([{ who: email }]);
});

test('a new share is announced on an open page, and counted until it has been seen', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await bob.home.mkdir('/Choir');
  await ann.api.lendTo(page);
  const listed = page.waitForResponse('**/v1/shared');
  await page.goto('/files');
  await listed;
  await bob.home.share('/Choir', { [ann.login]: 'viewer' });
  await page.getByText('Bob Ray shared “Choir” with you.').waitFor();
  await screenshot(page, 'share-notice');
  await page.reload();
  const counted = page.getByRole('link', { name: 'Shared 1' });
  await counted.waitFor();
  expect(await page.getByText('Bob Ray shared').count()).toBe(0);
  await counted.click();
  await page.getByRole('link', { name: 'Choir New Bob Ray' }).waitFor();
  await screenshot(page, 'shared-new');
  await expectAccessible(page);
  await expect.poll(() => ann.api.get('/shared')).toMatchObject({ namespaces: [{ is_new: false }] });
  await page.getByRole('link', { name: 'My files' }).click();
  await page.getByRole('link', { name: 'Shared', exact: true }).waitFor();
});

test('what others share is sorted and filtered, with the new first', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  const zoe = await cluster.addPerson('zoe', { name: 'Zoë Fox' });
  const share = async ({ home }: Person, name: string) => {
    await home.mkdir(`/${name}`);
    await home.share(`/${name}`, { [ann.login]: 'viewer' });
  };
  await share(bob, 'Trip 10');
  await share(zoe, 'Choir');
  await share(bob, 'Trip 9');
  await ann.api.post('/shared/seen');
  await share(zoe, 'Zoo');
  await ann.api.lendTo(page);
  await page.goto('/shared');
  const names = () => page.locator('.shared .rows-text > :first-child .name').allTextContents();
  await expect.poll(names).toEqual(['Zoo', 'Choir', 'Trip 9', 'Trip 10']);
  await screenshot(page, 'shared-sorted');
  await expectAccessible(page);
  await button('Sort').click();
  await page.getByRole('menuitemradio', { name: 'Owner' }).click();
  await expect.poll(names).toEqual(['Zoo', 'Trip 9', 'Trip 10', 'Choir']);
  await page.getByLabel('Find by name or owner').fill('zoe ch');
  await expect.poll(names).toEqual(['Choir']);
});

test('the title and the links stay in view with a long list of people', async () => {
  const logins = Array.from({ length: 12 }, (_, number) => cluster.unique(`p${number}`));
  await cluster.importAccounts(logins);
  await ann.home.share('/Plans', Object.fromEntries(logins.map((login) => [login, 'editor'] as const)));
  await ann.home.link('/Plans', 'viewer');
  await openDialog();
  await page.getByLabel('Access level for').last().waitFor();
  for (const size of [{ width: 1240, height: 700 }, PHONE]) {
    await page.setViewportSize(size);
    await screenshot(page, `share-long-${size.width}`);
    const link = await button('Remove this link').boundingBox();
    expect((link?.y ?? Infinity) + (link?.height ?? 0)).toBeLessThan(size.height - 24);
    expect(await dialog().evaluate((shown) => shown.scrollHeight - shown.clientHeight)).toBe(0);
  }
  await button('Create a public link').click();
  await button('Create public link').scrollIntoViewIfNeeded();
  expect((await button('Close').boundingBox())?.y).toBeGreaterThan(0);
  await screenshot(page, 'share-scrolled');
});

test('the members stay in view after an invitation, which carries the message', async () => {
  const logins = ['bob', 'cy'].map((name) => cluster.unique(name));
  await cluster.importAccounts(logins);
  await ann.home.share('/Plans', Object.fromEntries(logins.map((login) => [login, 'editor'] as const)));
  const email = `${cluster.unique('dee')}@example.org`;
  const messages: unknown[] = [];
  page.on('request', (request) => {
    if (request.method() === 'POST' && request.url().endsWith('/access'))
      messages.push((request.postDataJSON() as AccessChanges).message);
  });
  await openDialog();
  await page.getByLabel('Names').fill(email);
  await page.keyboard.press('Enter');
  await page.getByLabel('Message (optional)').fill('ä'.repeat(501));
  await button('Share').click();
  await page.getByLabel('Message (optional)').fill(' Have a <b>look</b> ');
  await screenshot(page, 'share-message');
  await expectAccessible(page);
  await button('Share').click();
  await button('Invite').click();
  await page.getByLabel(`Send this to ${email}`).waitFor();
  expect(messages).toEqual(['Have a <b>look</b>', 'Have a <b>look</b>']);
  const members = page.getByRole('list', { name: 'People with access' });
  expect(await members.getByRole('listitem').count()).toBe(4);
  for (const size of [{ width: 1240, height: 760 }, PHONE]) {
    await page.setViewportSize(size);
    await screenshot(page, `share-invited-${size.width}`);
    expect(await members.evaluate((list) => list.scrollHeight - list.clientHeight)).toBe(0);
    const box = await members.boundingBox();
    expect((box?.y ?? Infinity) + (box?.height ?? 0)).toBeLessThan(size.height - 24);
  }
});

test('a single file is shared for commenting or editing, and the role is changed', async () => {
  const [bob, cy] = [await cluster.addAccount('bob'), await cluster.addAccount('cy')];
  const roles = async () =>
    Object.fromEntries(
      (await ann.home.links('/Plans/roof.txt')).map((link) => [link.with?.login ?? '', link.role] as const),
    );
  await ann.api.lendTo(page);
  await page.goto('/files/Plans');
  await page.getByRole('row', { name: /roof/ }).click();
  await button('Share').click();
  for (const [{ login }, role] of [
    [bob, 'commenter'],
    [cy, 'editor'],
  ] as const) {
    await page.getByLabel('Names').fill(login);
    await page.keyboard.press('Enter');
    await page.getByLabel('Permission').selectOption(role);
    await dialog().getByRole('button', { name: 'Share', exact: true }).click();
    await page.getByLabel(`Access level for ${login}`).waitFor();
  }
  expect(await roles()).toEqual({ [bob.login]: 'commenter', [cy.login]: 'editor' });
  await page.getByLabel(`Access level for ${cy.login}`).selectOption('viewer');
  await expect.poll(roles).toEqual({ [bob.login]: 'commenter', [cy.login]: 'viewer' });
});

test('inherited access is offered only below a shared folder', async () => {
  const { login } = await cluster.addAccount('bob');
  await ann.home.share('/Plans', { [login]: 'editor' });
  const ns = await ann.home.share('/Plans/Garden', { [login]: 'viewer' });
  const inherit = page.getByLabel('Everyone with access to the parent folder');
  await openDialog('/files/Plans/Garden');
  await inherit.click();
  await expect.poll(async () => (await ann.api.get<Access>('/access', { ns })).closed).toBe(true);
  await openDialog();
  await page.getByLabel(`Access level for ${login}`).waitFor();
  expect(await inherit.count()).toBe(0);
});

test('a plain subfolder lists who inherits access, and is closed without adding anybody', async () => {
  const bob = await cluster.addAccount('bob', { name: 'Bob Ray' });
  await ann.home.share('/Plans', { [bob.login]: 'editor' });
  await openDialog('/files/Plans/Garden');
  const row = page
    .getByRole('list', { name: 'People with access' })
    .getByRole('listitem')
    .filter({ hasText: 'Bob Ray' });
  await row.getByText('Through “Plans”').waitFor();
  await expectAccessible(page);
  await page.getByLabel('Everyone with access to the parent folder').click();
  await row.waitFor({ state: 'detached' });
  const { ns } = await ann.home.entry('/Plans/Garden');
  expect(await ann.api.get<Access>('/access', { ns })).toMatchObject({ closed: true, grants: [] });
});

test('adding a member again asks before their role changes, and a removal names what remains', async () => {
  const { login } = await cluster.addAccount('vera', { name: 'Vera Day' });
  await ann.home.share('/Plans', { [login]: 'viewer' });
  await ann.home.share('/Plans/Garden', { [login]: 'viewer' });
  await openDialog('/files/Plans/Garden');
  await shareWith(page, login);
  await page.getByText('Vera Day already has access').waitFor();
  const level = page.getByLabel('Access level for Vera Day');
  expect(await level.inputValue()).toBe('viewer');
  await button('Change to “Can edit”').click();
  await expect.poll(() => level.inputValue()).toBe('editor');
  await button('Remove Vera Day').click();
  await page.getByText('Vera Day still has access through “Plans”.').waitFor();
});

test('a guest is marked, and is not offered to share', async () => {
  const email = `${cluster.unique('gina')}@example.org`;
  await openDialog();
  await page.getByLabel('Names').fill(email);
  await page.keyboard.press('Enter');
  await page.getByLabel('Permission').selectOption('manager');
  await button('Share').click();
  await button('Invite').click();
  const level = page.getByLabel(`Access level for ${email}`);
  expect(await level.inputValue()).toBe('editor');
  expect(await level.getByRole('option').allTextContents()).not.toContain('Can edit and share');
  await page.getByRole('list', { name: 'People with access' }).getByText('guest').waitFor();
});

test('a link expires at the end of a chosen day, and all links are listed and removed on one page', async () => {
  await ann.home.link('/Plans/roof.txt', 'viewer');
  await openDialog();
  await button('Create a public link').click();
  await page.getByLabel('Expires').selectOption('On a date');
  const year = new Date().getFullYear() + 1;
  await page.getByLabel('Last day').fill(`${year}-03-04`);
  await screenshot(page, 'link-date');
  await button('Create public link').click();
  await page.getByLabel('New public link').waitFor();
  await dialog().getByText(`expires 4 Mar ${year}`).waitFor();
  await page.keyboard.press('Escape');
  await page.getByRole('link', { name: 'My links' }).click();
  const links = page.getByRole('list', { name: 'My links' });
  await expect.poll(() => links.locator('strong').allTextContents()).toEqual(['Plans', 'roof.txt']);
  await screenshot(page, 'my-links');
  await removeLink(button('Remove this link').first());
  await expect.poll(() => links.locator('strong').allTextContents()).toEqual(['roof.txt']);
  expect(await ann.home.links('/Plans')).toEqual([]);
});

test('there is one Share button at a time', async () => {
  await ann.api.lendTo(page);
  await page.goto('/files/Plans');
  await page.getByRole('row', { name: /roof/ }).click();
  await page.getByRole('button', { name: 'Share' }).click();
  await page.getByRole('dialog', { name: 'Share “roof.txt”' }).waitFor();
});

test('a video link has a player, and only playing counts as a download', async () => {
  await ann.home.write('/Ferry.webm', webm());
  await page.goto(await ann.home.link('/Ferry.webm', 'viewer'));
  const player = page.locator('video');
  await player.waitFor();
  await expectAccessible(page);
  expect((await ann.home.links('/Ferry.webm'))[0]?.download_count).toBe(0);
  await player.evaluate((video: HTMLVideoElement) => Object.assign(video, { muted: true }).play());
  expect(await player.evaluate((video: HTMLVideoElement) => video.videoWidth)).toBe(320);
  await screenshot(page, 'guest-video');
  await page.setViewportSize(PHONE);
  await screenshot(page, 'guest-video-phone');
});

test('a link allows its last download, and then says why downloads and previews fail', async () => {
  await ann.home.write('/Plans/sun.png', png(300, 200));
  await page.goto(await ann.home.link('/Plans', 'viewer', { download_limit: 1 }));
  await page.getByRole('row', { name: /roof/ }).click();
  const download = page.waitForEvent('download');
  await button('Download').click();
  expect((await download).suggestedFilename()).toBe('roof.txt');
  expect(readFileSync(await (await download).path(), 'utf8')).toBe('tiles');
  const reason = 'This link has reached its download limit.';
  await button('Download all').click();
  await page.getByRole('status').getByText(reason).waitFor();
  await page.getByRole('link', { name: 'sun.png' }).click();
  await page.getByRole('alert').getByText(reason).waitFor();
  await screenshot(page, 'guest-limit');
});

test('a file link saves under the name of its file, or says that it was revoked', async () => {
  await page.goto(await ann.home.link('/Plans/roof.txt', 'viewer'));
  await page.getByText('tiles').waitFor();
  const download = page.waitForEvent('download');
  await button('Download').click();
  expect((await download).suggestedFilename()).toBe('roof.txt');
  const [link] = await ann.home.links('/Plans/roof.txt');
  await ann.api.send('DELETE', `/links/${link?.id ?? ''}`);
  await button('Download').click();
  await page.getByText('This link has expired.').waitFor();
});

test('the dialog fits a phone in German', async () => {
  await ann.home.share('/Plans', { [(await cluster.addAccount('bob')).login]: 'uploader' });
  await reopen({ locale: 'de-DE', viewport: PHONE, hasTouch: true, colorScheme: 'dark' });
  await page.goto('/files/Plans');
  await signIn(page, ann.login);
  await page.getByRole('row', { name: /roof/ }).waitFor();
  await screenshot(page, 'german-phone-folder');
  expect((await page.locator('.crumbs a').boundingBox())?.width).toBeGreaterThan(24);
  await button('Diesen Ordner teilen').click();
  await page.getByLabel('Berechtigung für').waitFor();
  await screenshot(page, 'german-phone-share');
  await page.getByLabel('Namen').fill('cy@example.org');
  await page.keyboard.press('Enter');
  await page.getByText('Sie steht in der E-Mail').waitFor();
  await screenshot(page, 'german-phone-message');
  expect(await dialog().evaluate((shown) => shown.scrollWidth - shown.clientWidth)).toBe(0);
  await button('Öffentlichen Link erstellen').click();
  await screenshot(page, 'german-phone-link');
  expect(await dialog().evaluate((shown) => shown.scrollWidth - shown.clientWidth)).toBe(0);
});
