/** The web app's pages for the desktop client: its downloads, and the approval of a device. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { ApprovalProgress } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, screenshot, signIn } from './support/browser';
import { cluster, files, page, reopen, setUpStage, startOwnCluster } from './support/stage';

const MARKUP = '<img src=x onerror=alert(1)>';

setUpStage();

const button = (name: string) => page.getByRole('button', { name, exact: true });

/** A device that asks to sign in. Calling the result polls. */
function waitingDevice(device: string) {
  const request = { secret: randomBytes(32).toString('hex'), device };
  return () => new Api(cluster.address, '').post<ApprovalProgress>('/approvals', request);
}

test('without packages, the page still gives the address', async () => {
  await (await cluster.addPerson('ann')).api.lendTo(page);
  await page.goto('/files');
  await page.getByRole('link', { name: 'Get the desktop app' }).first().click();
  await page.getByText('This server offers no downloads yet').waitFor();
  await page.getByText(`cloudsync login ${cluster.address}`).waitFor();
});

test('the package for this computer comes first, and downloads whole', async () => {
  const [packages, config, installer] = [join(files, 'packages'), join(files, 'up.toml'), randomBytes(3e6)];
  mkdirSync(packages);
  writeFileSync(join(packages, 'cloudsync #1-windows-x86_64.msi'), installer);
  for (const name of ['cloudsync-linux-arm64.tar.gz', `${MARKUP}.zip`, 'admin.cred'])
    writeFileSync(join(packages, name), name);
  writeFileSync(config, `[web]\ndesktop_dir = "${packages}"\n`);
  await startOwnCluster('--config', config, '--no-search');
  await reopen({ userAgent: 'Mozilla/5.0 (Windows NT 10.0; Win64; x64)' });
  await (await cluster.addPerson('ann')).api.lendTo(page);
  await page.goto('/desktop');
  const others = page.getByRole('list', { name: 'For other computers' });
  await others.getByText(`${MARKUP}.zip`).waitFor();
  expect(await others.getByRole('listitem').count()).toBe(2);
  await expectAccessible(page);
  await screenshot(page, 'get-desktop');
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    page.getByRole('list', { name: 'For this computer' }).getByRole('link').click(),
  ]);
  expect(download.suggestedFilename()).toBe('cloudsync #1-windows-x86_64.msi');
  expect(readFileSync(await download.path()).equals(installer)).toBe(true);
});

test('a typed code leads to its device, which only a click approves', async () => {
  const [ann, poll] = [await cluster.addPerson('ann'), waitingDevice(MARKUP)];
  await page.goto('/device');
  await signIn(page, ann.login);
  await page.getByLabel('Code').fill('BBBB-BBBB-BBBB');
  await button('Continue').click();
  await page.getByText('No device is waiting with this code').waitFor();
  const { code } = await poll();
  await page.getByLabel('Code').fill(` ${code.toLowerCase().replaceAll('-', ' ')}`);
  await button('Continue').click();
  await page.getByText(MARKUP).waitFor();
  await page.keyboard.press('Enter');
  await expectAccessible(page);
  await screenshot(page, 'approve-device');
  expect(await poll()).toEqual({ code, is_denied: false, token: null });
  await button('Approve').click();
  await page.getByRole('heading', { name: 'Device approved' }).waitFor();
  expect((await poll()).token).toBeTypeOf('string');
  expect((await ann.api.devices()).map(({ name }) => name)).toContain(MARKUP);
});

test('a denied device gets nothing, and its code cannot be used again', async () => {
  const [ann, poll] = [await cluster.addPerson('ann'), waitingDevice('stranger')];
  const { code } = await poll();
  await ann.api.lendTo(page);
  await page.goto(`/device?code=${code}`);
  await button('Deny').click();
  await page.getByRole('heading', { name: 'Device denied' }).waitFor();
  expect(await poll()).toEqual({ code, is_denied: true, token: null });
  await page.reload();
  await page.getByText('No device is waiting with this code').waitFor();
});
