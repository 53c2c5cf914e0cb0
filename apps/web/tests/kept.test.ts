import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { expectAccessible, pageErrors, screenshot } from './support/browser';
import { pdf } from './support/pdf';
import { openInstalled, PHONE } from './support/phone';
import { heic, png, wav } from './support/samples';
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
