import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openInstalled, PHONE } from './support/phone';
import { cluster, files, page, setUpStage } from './support/stage';
import { storedFileCount } from './support/uploads';

setUpStage(PHONE);

test('the browser finishes the uploads of a closed app, and leaves a taken name to the next page', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Roll');
  await home.write('/Roll/taken.txt', 'old');
  const contents = {
    'empty.txt': Buffer.alloc(0),
    'größe.bin': randomBytes(2_500_000),
    'taken.txt': 'new',
    'z.txt': 'last',
  };
  mkdirSync(join(files, 'Roll'));
  for (const [name, content] of Object.entries(contents)) writeFileSync(join(files, 'Roll', name), content);
  await page.context().grantPermissions(['background-sync']);
  await openInstalled(page, api);
  // The page's own requests never leave.
  await page.evaluate(() => (XMLHttpRequest.prototype.send = () => undefined));
  await page.getByLabel('Folder to upload').setInputFiles(join(files, 'Roll'));
  await expect.poll(() => storedFileCount(page)).toBe(4);
  const isRegistered = `navigator.serviceWorker.ready.then(({ sync }) => sync.getTags()).then((tags) => tags.length)`;
  await expect.poll(() => page.evaluate(isRegistered)).toBe(1);
  await page.goto('about:blank');

  await expect.poll(() => home.names('/Roll')).toEqual(Object.keys(contents));
  expect((await home.read('/Roll/größe.bin')).equals(contents['größe.bin'])).toBe(true);
  expect(await home.text('/Roll/taken.txt')).toBe('old');
  await page.goto('/files');
  await page.getByRole('button', { name: 'Replace' }).tap();
  await expect.poll(() => home.text('/Roll/taken.txt')).toBe('new');
});
