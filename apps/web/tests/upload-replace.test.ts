import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { signIn } from './support/browser';
import { refuseNext } from './support/routes';
import { cluster, files, page, setUpStage } from './support/stage';
import type { Tree } from './support/tree';
import { countUploaded } from './support/uploads';

/** Replacing a large file sends only the changed data. */
const MB = 1_000_000;
const OLD = randomBytes(20 * MB);

let home: Tree;

setUpStage();
beforeEach(async () => {
  const ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  home = ann.home;
  await home.write('/disk.img', OLD);
  await page.goto('/');
  await signIn(page, ann.login);
  await page.getByRole('row', { name: 'disk.img' }).waitFor();
});

/** Replaces the file and returns the number of bytes sent. */
async function replace(bytes: Buffer): Promise<number> {
  const uploaded = countUploaded(page);
  writeFileSync(join(files, 'disk.img'), bytes);
  await page.getByLabel('Files to upload').setInputFiles(join(files, 'disk.img'));
  await page.getByRole('group').getByRole('button', { name: 'Replace' }).click();
  await page.getByText('1 file uploaded').waitFor();
  expect(await home.versions('/disk.img')).toHaveLength(2);
  expect((await home.read('/disk.img')).equals(bytes)).toBe(true);
  return uploaded();
}

/** The original content with one byte changed. */
function changed(): Buffer {
  const bytes = Buffer.from(OLD);
  bytes.writeUInt8(255 - bytes.readUInt8(7 * MB), 7 * MB);
  return bytes;
}

test('changing one byte sends only the data around it', async () => {
  expect(await replace(changed())).toBeLessThan(3 * MB);
});

test('an insertion sends only the data around it', async () => {
  const bytes = Buffer.concat([OLD.subarray(0, 7 * MB), Buffer.from('new'), OLD.subarray(7 * MB)]);
  expect(await replace(bytes)).toBeLessThan(3 * MB);
});

test('the whole file is sent when nothing can be copied', async () => {
  const copied = page.waitForResponse((response) => response.url().endsWith('/copy'));
  await refuseNext(page, /^POST \/uploads\/.*\/copy/, 'not_found');
  expect(await replace(changed())).toBe(OLD.length);
  expect((await copied).status()).toBe(404);
});
