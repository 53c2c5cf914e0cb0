import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { NewKey } from '../src/api/schema';
import { expectAccessible, screenshot } from './support/browser';
import { cluster, page, setUpStage } from './support/stage';

setUpStage();

test('a bucket is browsed by the parts of its keys, and an object is downloaded', async () => {
  const ann = await cluster.addPerson('ann');
  const key = await ann.api.post<NewKey>('/keys', { name: 'app' });
  const bucket = `of-${ann.login}`;
  const signed = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${key.access_key}:${key.secret_key}`];
  const put = (path: string, body = '') =>
    execFileSync('curl', [
      ...['--fail', '--silent', '--noproxy', '*', '-X', 'PUT', '--data-binary', body, ...signed],
      ...['-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', `${cluster.s3Address}/${bucket}${path}`],
    ]);
  put('');
  for (const path of ['/logs/', '/logs/2026/may.txt', '/logs/%3Cb%3E.txt', '/top.txt'])
    put(path, path.slice(6));

  await ann.api.lendTo(page);
  await page.goto('/shared');
  await page.getByRole('list', { name: 'S3 buckets' }).getByRole('link').click();
  await page.getByRole('link', { name: 'logs/' }).click();
  const rows = page.getByRole('list', { name: 'Objects' }).getByRole('link');
  await expect.poll(() => rows.allTextContents()).toEqual(['2026/', expect.stringContaining('<b>.txt')]);
  await screenshot(page, 'bucket');
  await expectAccessible(page);
  await rows.first().click();
  await page.reload();
  const [download] = await Promise.all([page.waitForEvent('download'), rows.first().click()]);
  expect([download.suggestedFilename(), readFileSync(await download.path(), 'utf8')]).toEqual([
    'may.txt',
    '2026/may.txt',
  ]);
  await page.getByRole('heading').getByRole('link', { name: bucket }).click();
  await page.getByRole('link', { name: /top\.txt/ }).waitFor();
});
