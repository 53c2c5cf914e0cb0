/** File locks and app passwords in the web app, and a page that is hidden. */
import { expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './support/browser';
import { cluster, page, setUpStage } from './support/stage';

setUpStage();

const button = (name: string) => page.getByRole('button', { name, exact: true });
const row = (name: RegExp) => page.getByRole('row', { name });

async function choose(name: RegExp, action: string) {
  await row(name).click({ button: 'right' });
  await page.getByRole('menuitem', { name: new RegExp(`^${action}`) }).click();
}

test('a lock names its holder, refuses others, and can be ended by the owner', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/plan.txt', 'tiles');
  await ann.home.share('/Team', { [bob.login]: 'editor' });
  const { ns } = await ann.api.post<{ ns: string }>('/shares', { path: '/Team' });
  await bob.api.post('/locks', { ns, path: '/plan.txt' });
  await page.goto('/files/Team');
  await signIn(page, ann.login);
  const badge = page.getByRole('img', { name: /^Locked by/ });
  await badge.waitFor();
  await expectAccessible(page);
  await screenshot(page, 'locked-file');
  await choose(/plan/, 'Delete');
  await page.getByText(`“${bob.login}” has locked this.`).waitFor();
  await choose(/plan/, 'Unlock');
  await page.getByRole('dialog').getByRole('button', { name: 'Unlock' }).click();
  await badge.waitFor({ state: 'detached' });
  await choose(/plan/, 'Lock');
  await badge.waitFor();
  await expect(bob.api.post('/locks', { ns, path: '/plan.txt' })).rejects.toThrow(/locked/);
});

test('the editor names the lock that makes a file read-only', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/plan.txt', 'tiles');
  await ann.home.share('/Team', { [bob.login]: 'editor' });
  const { ns } = await ann.api.post<{ ns: string }>('/shares', { path: '/Team' });
  await bob.api.post('/locks', { ns, path: '/plan.txt' });
  await ann.api.lendTo(page);
  await page.goto('/files/Team');
  await row(/plan/).dblclick();
  await page.locator('.live-state', { hasText: /^Locked by/ }).waitFor();
  await screenshot(page, 'locked-editor');
});

test('a new app password opens WebDAV', async () => {
  const ann = await cluster.addPerson('ann');
  await ann.home.write('/a.txt', 'text');
  await page.goto('/account');
  await signIn(page, ann.login);
  await button('New app password').click();
  await page.getByRole('dialog').getByLabel('Name').fill('Phone');
  await button('Create').click();
  await page.getByRole('img', { name: 'Sign-in code for the Nextcloud app' }).waitFor();
  await expectAccessible(page);
  await screenshot(page, 'app-password');
  const read = (name: string) => page.getByRole('textbox', { name, exact: true }).innerText();
  const authorization = `Basic ${btoa(`${await read('Username')}:${await read('App password')}`)}`;
  const file = await fetch(`${await read('WebDAV address')}a.txt`, { headers: { authorization } });
  expect(await file.text()).toBe('text');
});

test('a hidden page closes its connection, and catches up when it returns', async () => {
  const ann = await cluster.addPerson('ann');
  await ann.home.write('/before.txt', 'text');
  await ann.api.lendTo(page);
  const [socket] = await Promise.all([page.waitForEvent('websocket'), page.goto('/files')]);
  await row(/before/).waitFor();
  const setHidden = (isHidden: boolean) =>
    page.evaluate((value) => {
      Object.defineProperty(document, 'hidden', { value, configurable: true });
      document.dispatchEvent(new Event('visibilitychange'));
    }, isHidden);
  await Promise.all([socket.waitForEvent('close'), setHidden(true)]);
  await ann.home.write('/meanwhile.txt', 'text');
  await setHidden(false);
  await row(/meanwhile/).waitFor();
  expect(socket.isClosed()).toBe(true);
});
