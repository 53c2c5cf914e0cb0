import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'vitest';
import { Api } from '../tests/support/api';
import { openPage, PASSWORD, startBrowser } from '../tests/support/browser';
import { Tree } from '../tests/support/tree';
import { report } from './figures';
import { SlowLink } from './slow-link';

/** Plays two minutes of 1080p HEVC over a slow link (bench/README.md). There are no timing assertions. */
const address = process.env['CLOUDSYNC_WEB_URL'] ?? '';
const firstPassword = process.env['ANN_PASSWORD'] ?? '';
const SEEK_SECONDS = [90, 31, 60.5];

/** A phone's codec, size, bit rate and keyframes. Ten seconds are repeated, since encoding them takes long. */
function film(): Buffer {
  const directory = mkdtempSync(join(tmpdir(), 'film-'));
  const ffmpeg = (line: string) => execFileSync('ffmpeg', line.split(' '), { cwd: directory, stdio: 'pipe' });
  const sources = '-f lavfi -i testsrc2=1920x1080:30:10,noise=alls=12:allf=t -f lavfi -i sine=d=10';
  ffmpeg(`${sources} -c:v libx265 -preset ultrafast -b:v 8M -g 30 -tag:v hvc1 part.mov`);
  ffmpeg('-stream_loop 11 -i part.mov -c copy film.mov');
  const bytes = readFileSync(join(directory, 'film.mov'));
  rmSync(directory, { recursive: true });
  return bytes;
}

/** Runs in the page: opens the file, plays it, and seeks to each of these times, or else waits for its end. */
async function watch(seeks: number[]) {
  const next = (target: EventTarget, event: string) =>
    new Promise((done) => target.addEventListener(event, done, { once: true }));
  const opened = performance.now();
  document.querySelector('.grid-row')?.dispatchEvent(new MouseEvent('dblclick', { bubbles: true }));
  let video: HTMLVideoElement | null = null;
  while (!video?.currentSrc) {
    await new Promise(requestAnimationFrame);
    video = document.querySelector('video');
  }
  const player = Object.assign(video, { muted: true });
  await player.play();
  const figures = { start: performance.now() - opened, stalls: 0, stalled: 0, seek: 0 };
  for (const time of seeks) {
    const before = performance.now();
    player.currentTime = time;
    while (player.currentTime < time + 0.05) await new Promise(requestAnimationFrame);
    figures.seek = Math.max(figures.seek, performance.now() - before);
  }
  player.addEventListener('waiting', () => {
    const since = performance.now();
    figures.stalls++;
    void next(player, 'playing').then(() => (figures.stalled += performance.now() - since));
  });
  if (seeks.length === 0) await next(player, 'ended');
  return figures;
}

test('a phone’s video', { timeout: 900_000 }, async () => {
  const [browser, link] = await Promise.all([startBrowser(), SlowLink.to(address)]);
  const api = await Api.signIn(address, 'ann', firstPassword);
  await api.post('/password', { old: firstPassword, new: PASSWORD });
  const [home, bytes] = [new Tree(api), film()];
  await home.mkdir('/Films');
  await home.write('/Films/film.mov', bytes);
  report('the original has', bytes.length / 1e6, 'MB');
  for (const [what, seeks] of [
    ['the first viewing', []],
    ['a later viewing', []],
    ['one with seeks', SEEK_SECONDS],
  ] as const) {
    const page = await openPage(browser, link.address);
    await api.lendTo(page);
    await page.goto('/files/Films', { waitUntil: 'networkidle', timeout: 120_000 });
    const before = link.bytes;
    const { start, stalls, stalled, seek } = await page.evaluate(watch, [...seeks]);
    report(`${what} starts after`, start, 'ms');
    if (seeks.length > 0) report('the slowest seek takes', seek, 'ms');
    else
      report(
        `${what} stalls ${stalls} times, for`,
        stalled,
        `ms, and moves ${((link.bytes - before) / 1e6).toFixed(1)} MB`,
      );
    await page.context().close();
  }
  await browser.close();
  link.close();
});
