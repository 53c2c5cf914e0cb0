import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectAccessible, pageErrors, screenshot, signIn } from './support/browser';
import { pdf } from './support/pdf';
import { openInstalled, PHONE } from './support/phone';
import { film, heic, office, png, wav } from './support/samples';
import { privateValues } from './support/sign-out';
import { cluster, files, page, setUpStage, startOwnCluster } from './support/stage';

setUpStage(PHONE);

const link = (name: string | RegExp) => page.getByRole('link', { name });
const copyCount = () =>
  page.evaluate(
    async () => (await (await caches.open('kept')).keys()).filter(({ url }) => url.includes('/file/')).length,
  );

async function keepOffline(name: string) {
  await page.getByRole('row', { name }).getByRole('button', { name: 'More' }).tap();
  await page.getByRole('menuitem', { name: 'Keep offline' }).tap();
}

test('a kept folder opens without the server, with files of every kind that were never viewed', async () => {
  const server = await startOwnCluster();
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Trip/Tickets & maps');
  await home.write('/Trip/plan.md', '# Leave at dawn');
  await home.write('/Trip/song.wav', wav(3));
  await home.write('/Trip/coast.png', png(300, 200));
  await home.write('/Trip/phone.heic', heic(320, 240, files));
  await home.write('/Trip/Tickets & maps/train.pdf', pdf(['Platform nine']));
  await openInstalled(page, api);
  await keepOffline('Trip');
  await page.getByText(/Available offline: “Trip” \([\d.]+ kB\)/).waitFor();
  await page.getByRole('img', { name: 'Available offline' }).waitFor();
  await server.stop();

  await page.goto('/offline');
  await page.getByText(/kB · 5 files · as of/).waitFor();
  await screenshot(page, 'offline files');
  await expectAccessible(page);
  await link(/Trip/).tap();
  const open = async (name: string, look: () => Promise<unknown>) => {
    await link(name).tap();
    await look();
    await page.getByRole('button', { name: 'Back to folder' }).tap();
  };
  for (const name of ['coast.png', 'phone.heic'])
    await open(name, () => page.getByRole('img', { name }).waitFor());
  await open('song.wav', () =>
    expect.poll(() => page.locator('audio').evaluate((audio: HTMLAudioElement) => audio.duration)).toBe(3),
  );
  await open('plan.md', async () => {
    await page.getByRole('heading', { name: 'Leave at dawn' }).waitFor();
    const [saved] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('button', { name: 'Download this file' }).tap(),
    ]);
    expect(readFileSync(await saved.path(), 'utf8')).toBe('# Leave at dawn');
  });
  await link('Tickets & maps').tap();
  await open('train.pdf', () => page.getByText('Platform nine').waitFor());
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});

test('a kept Office file has its preview without the server', async () => {
  const server = await startOwnCluster();
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/plan.docx', office('docx', 'The lighthouse', files));
  await openInstalled(page, api);
  await keepOffline('plan.docx');
  await page.getByText('Available offline: “plan.docx”').waitFor();
  await server.stop();
  await page.goto('/offline');
  await link(/plan.docx/).tap();
  await page.getByText('The lighthouse').waitFor();
  await page.getByRole('button', { name: 'Back to the list' }).tap();
  await page.waitForURL('/offline');
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});

test('a copy follows edits and renames, and goes when access does', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Club/Rules');
  await ann.home.write('/Club/Rules/a.txt', 'short');
  await ann.home.write('/Club/Rules/b.txt', 'soon gone');
  const ns = await ann.home.share('/Club', { [bob.login]: 'viewer' });
  await openInstalled(page, bob.api, `/shared/${ns}`);
  await keepOffline('Rules');
  await page.getByText('Available offline: “Rules” (14 B)').waitFor();

  await ann.home.write('/Club/Rules/a.txt', 'x'.repeat(500));
  await ann.home.remove('/Club/Rules/b.txt');
  await ann.home.move('/Club/Rules', '/Club/Laws');
  await page.goto('/offline');
  await link(/Laws 500 B · 1 file/).waitFor();
  await expect.poll(copyCount).toBe(1);

  await ann.api.post('/access', { ns, changes: [{ who: bob.login, role: null }] });
  await page.reload();
  await page.getByText('It was deleted, or is no longer shared with you.').waitFor();
  await expect.poll(copyCount).toBe(0);
  const seen = await page.evaluate(async () =>
    (await (await caches.open('seen')).keys()).map(({ url }) => url),
  );
  expect(seen.filter((url) => /Rules|Laws/.test(url))).toEqual([]);
});

test('copies are deleted on request, and when the device is signed out from elsewhere', async () => {
  const { api, home } = await cluster.addPerson('ann');
  for (const name of ['a.txt', 'b.txt']) await home.write(`/${name}`, name);
  await openInstalled(page, api);
  for (const name of ['a.txt', 'b.txt']) {
    await keepOffline(name);
    await page.getByText(`Available offline: “${name}”`).waitFor();
  }
  await page.goto('/offline');
  await page.getByRole('button', { name: 'Remove from this device' }).first().tap();
  await page.getByText('5 B on this device').waitFor();
  await expect.poll(copyCount).toBe(1);
  await api.send('DELETE', '/session');
  await page.getByRole('button', { name: 'Sign in' }).waitFor();
  await expect.poll(copyCount).toBe(0);
});

test('a file that does not fit is refused, and is not shown as available', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/film.bin', Buffer.alloc(30e6, 'film'));
  await openInstalled(page, api);
  const session = await page.context().newCDPSession(page);
  await session.send('Storage.overrideQuotaForOrigin', { origin: cluster.address, quotaSize: 20e6 });
  await keepOffline('film.bin');
  await page.getByText('Free some space on this device.').waitFor();
  await page.goto('/offline');
  await page.getByText('Not downloaded').waitFor();
});

test('copies open while the connection hangs, and after a proxy has answered in the place of the app', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Trip');
  await home.write('/Trip/plan.txt', 'leave at dawn');
  await openInstalled(page, api);
  await keepOffline('Trip');
  await page.getByText('Available offline: “Trip”').waitFor();
  const openPlan = async () => {
    await page.goto('/offline');
    await link(/Trip/).tap();
    await link('plan.txt').tap();
    await page.getByText('leave at dawn').waitFor();
  };
  const context = page.context();
  await context.routeWebSocket(/./, () => undefined);
  await context.route('**', () => undefined);
  await openPlan();
  // The copy must not vouch for itself.
  const kept = async () => (await privateValues(page))['cloudsync.kept'];
  const before = await kept();
  await context.route(/\/(site|assets\.txt)$/, (route) => route.continue());
  await context.route(/\/entr(y|ies)\?/, (route) => route.abort());
  await page.goto('/offline');
  await page.getByRole('button', { name: 'Update now' }).tap();
  await link(/The server cannot be reached/).waitFor();
  expect(await kept()).toContain(/"checked":\d+/.exec(before ?? '')?.[0]);

  await context.route('**', (route) =>
    route.fulfill({ status: 404, contentType: 'text/plain', body: 'ask the proxy' }),
  );
  await page.goto('/offline');
  await expect
    .poll(() => page.evaluate(async () => (await caches.match('/intercepted')) !== undefined))
    .toBe(true);
  await page.reload();
  await page.getByText('ask the proxy').waitFor();
  await context.route('**', (route) => route.abort());
  await openPlan();
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});

test('what a restore of the server has lost is uploaded again, even if it signed the device out', async () => {
  const server = await startOwnCluster();
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Docs');
  await home.write('/Docs/old.txt', 'old');
  await cluster.program.run(['admin', 'backup', 'create', 'backup']);
  await home.mkdir('/Docs/New');
  await home.write('/Docs/New/late.txt', 'the only copy');
  await page.goto('/files');
  await signIn(page, 'ann');
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  await keepOffline('Docs');
  await page.getByText('Available offline: “Docs”').waitFor();
  await page.goto('about:blank');
  await server.stop();
  rmSync(join(server.access.directory, 'cloudsync-data/meta'), { recursive: true });
  await cluster.program.run(['admin', 'backup', 'restore', 'backup', '--data', 'cloudsync-data']);
  await server.start();

  await page.goto('/files');
  await signIn(page, 'ann');
  await page.getByText('What it had lost (1 file) is now in “Recovered offline files”.').waitFor();
  expect(
    await api
      .send('GET', '/content?path=/Recovered offline files/Docs/New/late.txt')
      .then((got) => got.text()),
  ).toBe('the only copy');
  await expect.poll(copyCount).toBe(1);
});

test('signing out removes the copies even without a connection, and covers other tabs', async () => {
  const { api, home } = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await home.write('/a.txt', 'a');
  await openInstalled(page, api);
  await keepOffline('a.txt');
  await page.getByText('Available offline: “a.txt”').waitFor();
  const other = await page.context().newPage();
  await other.goto('/files');
  await other.getByRole('row', { name: 'a.txt' }).waitFor();
  const signOut = async () => {
    await page.getByRole('button', { name: /Ann Lee/ }).tap();
    await page.getByRole('menuitem', { name: 'Sign out' }).tap();
  };
  await page.route('**/session', (route) => route.abort(), { times: 1 });
  await signOut();
  await page.getByText('Your offline files were removed, but you are still signed in.').waitFor();
  expect(await copyCount()).toBe(0);
  await signOut();
  await other.getByRole('button', { name: 'Sign in' }).waitFor();
});

test('a copy goes with its access while data is being saved', async () => {
  const [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Club/Rules');
  await ann.home.write('/Club/Rules/a.txt', 'short');
  const ns = await ann.home.share('/Club', { [bob.login]: 'viewer' });
  await page.addInitScript(() => localStorage.setItem('cloudsync.data-saver', 'on'));
  await openInstalled(page, bob.api, `/shared/${ns}`);
  await keepOffline('Rules');
  await page.getByText('Available offline: “Rules” (5 B)').waitFor();
  await ann.api.post('/access', { ns, changes: [{ who: bob.login, role: null }] });
  await expect.poll(copyCount).toBe(0);
});

test('a kept video that needs conversion plays without the server, also after a rename', async () => {
  const server = await startOwnCluster();
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/Ferry.mkv', film('-c:v', 'mpeg4'));
  await openInstalled(page, api);
  await keepOffline('Ferry.mkv');
  await page.getByText('Available offline: “Ferry.mkv”').waitFor({ timeout: 0 });
  await home.move('/Ferry.mkv', '/Boat & sea.mkv');
  await page.goto('/offline');
  await page.getByRole('button', { name: 'Update now' }).tap();
  await link(/Boat & sea/).waitFor();
  await page.getByRole('button', { name: 'Update now', disabled: false }).waitFor();
  await server.stop();
  await link(/Boat & sea/).tap();
  const player = page.locator('video');
  await expect.poll(() => player.evaluate((video: HTMLVideoElement) => video.videoWidth)).toBe(320);
  await player.evaluate((video: HTMLVideoElement) =>
    Object.assign(video, { muted: true, currentTime: 7 }).play(),
  );
  await expect.poll(() => player.evaluate((video: HTMLVideoElement) => video.ended)).toBe(true);
  expect(pageErrors.splice(0).filter((each) => !each.includes('Failed to fetch'))).toEqual([]);
});
