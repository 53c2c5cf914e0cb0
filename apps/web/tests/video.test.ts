import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import { PHONE, swipe, touch } from './support/phone';
import { film } from './support/samples';
import { cluster, page, reopen, setUpStage } from './support/stage';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
  await ann.api.lendTo(page);
});

const player = () => page.locator('video');
const isConverted = () =>
  player().evaluate((video: HTMLVideoElement) => video.currentSrc.startsWith('blob:'));
const position = () => player().evaluate((video: HTMLVideoElement) => video.currentTime);
const play = () =>
  player().evaluate((video: HTMLVideoElement) => {
    Object.assign(video, { muted: true })
      .play()
      .catch(() => undefined);
  });

test('a codec that the browser lacks plays to the end, after a seek too', async () => {
  await ann.home.write('/Ferry.mkv', film('-c:v', 'libx265', '-preset', 'ultrafast'));
  await page.goto('/look/files/Ferry.mkv');
  await play();
  await expect.poll(position).toBeGreaterThan(0.5);
  expect(await player().evaluate((video: HTMLVideoElement) => video.videoWidth)).toBe(320);
  await player().evaluate((video: HTMLVideoElement) => void Object.assign(video, { currentTime: 7 }));
  await expect.poll(() => player().evaluate((video: HTMLVideoElement) => video.ended)).toBe(true);
  expect([await isConverted(), Math.round(await position())]).toEqual([true, 9]);
});

test('through a link, a conversion waits for the play button and counts once', async () => {
  await ann.home.write('/Ferry.mkv', film('-c:v', 'mpeg4'));
  await page.goto(await ann.home.link('/Ferry.mkv', 'viewer', { download_limit: 1 }));
  await expect.poll(isConverted).toBe(true);
  expect((await ann.home.links('/Ferry.mkv'))[0]?.download_count).toBe(0);
  await play();
  await expect.poll(position).toBeGreaterThan(2.5);
  expect((await ann.home.links('/Ferry.mkv'))[0]?.download_count).toBe(1);
});

test('the original plays until another quality is chosen, which keeps the position', async () => {
  await ann.home.write('/Ferry.mkv', film('-preset', 'ultrafast'));
  await page.goto('/look/files/Ferry.mkv');
  await expect.poll(() => player().evaluate((video: HTMLVideoElement) => video.readyState)).toBe(4);
  await player().evaluate((video: HTMLVideoElement) => void Object.assign(video, { currentTime: 5 }));
  await page.getByLabel('Quality').waitFor();
  await expectAccessible(page);
  await screenshot(page, 'video');
  expect(await isConverted()).toBe(false);
  await page.getByLabel('Quality').selectOption('360p');
  await expect.poll(async () => [await isConverted(), Math.round(await position())]).toEqual([true, 5]);
});

test('an original that does not arrive gives way to the conversion', async () => {
  await ann.home.write('/Ferry.mkv', film('-preset', 'ultrafast', '-qp', '5'));
  await page.route(/\/content\?/, () => undefined);
  await page.goto('/look/files/Ferry.mkv');
  await play();
  await expect.poll(position).toBeGreaterThan(0.5);
  expect(await isConverted()).toBe(true);
});

test('a damaged video says why, and can be downloaded', async () => {
  await ann.home.write('/Ferry.mp4', 'not a film');
  await page.goto('/look/files/Ferry.mp4');
  await page.getByText(/^This video cannot be shown here: damaged or unsupported video/).waitFor();
  await page.locator('.plain-file').getByRole('button', { name: 'Download' }).waitFor();
});

test('a swipe passes a video, except on its seek bar', async () => {
  await ann.home.write('/a.mkv', film('-c:v', 'libx264', '-preset', 'ultrafast'));
  await ann.home.write('/b.txt', 'next');
  await reopen({ ...PHONE, serviceWorkers: 'block' });
  await ann.api.lendTo(page);
  await page.goto('/look/files/a.mkv');
  await expect.poll(() => player().evaluate((video: HTMLVideoElement) => video.videoWidth)).toBe(320);
  const bar = ((await player().boundingBox())?.height ?? 0) / 2 - 20;
  await touch(player(), [[[100, bar]], [[0, bar]], [[-100, bar]]]);
  expect(page.url()).toContain('a.mkv');
  await swipe(player(), -200);
  await page.getByRole('dialog', { name: 'b.txt' }).waitFor();
});
