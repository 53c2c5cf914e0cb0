import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { Api } from '../tests/support/api';
import { openPage, PASSWORD, startBrowser } from '../tests/support/browser';
import { PHONE, setHidden, waitForDates } from '../tests/support/phone';
import { dated, png } from '../tests/support/samples';
import { Tree } from '../tests/support/tree';
import { median, report } from './figures';
import { SlowLink } from './slow-link';

/** Measures the web app as a slow phone with 100,000 pictures (bench/README.md). There are no timing assertions. */
const address = process.env['CLOUDSYNC_WEB_URL'] ?? '';
const firstPassword = process.env['ANN_PASSWORD'] ?? '';
const HIDDEN_SECONDS = Number(process.env['HIDDEN_SECONDS'] ?? 600);
const [FOLDER_COUNT, PICTURE_COUNT] = [100, 1000];
const CPU_SLOWDOWN = 4;
const RUNS = 5;
const LONG = { timeout: 1_800_000 };
/** Long enough for all requests that follow a start. */
const SETTLE_MS = 4000;
const DAY = 86_400_000;

let browser: Browser;
let link: SlowLink;
let api: Api;
let page: Page;

beforeAll(async () => {
  [browser, link] = await Promise.all([startBrowser(), SlowLink.to(address)]);
  api = await Api.signIn(address, 'ann', firstPassword);
  await api.post('/password', { old: firstPassword, new: PASSWORD });
  const home = new Tree(api);
  await home.mkdir('/Album 0');
  const pictures = Array.from({ length: 20 }, (_, hue) => png(400, 300, hue * 3));
  for (let at = 0; at < PICTURE_COUNT; at++) {
    const picture = dated(pictures[at % pictures.length] ?? Buffer.of(), new Date(Date.now() - at * 7 * DAY));
    await home.write(`/Album 0/IMG_${at}.png`, picture);
  }
  for (let at = 1; at < FOLDER_COUNT; at++) await home.copy('/Album 0', `/Album ${at}`);
  await waitForDates(api, LONG.timeout);
}, LONG.timeout);

afterAll(async () => {
  await browser.close();
  link.close();
});

/** The milliseconds from the navigation to the frame with the first names, and to that with the working list. */
async function start(tab: Page): Promise<number[]> {
  tab.setDefaultTimeout(120_000);
  const session = await tab.context().newCDPSession(tab);
  await session.send('Emulation.setCPUThrottlingRate', { rate: CPU_SLOWDOWN });
  const selectors = ['.first-screen a[href], .grid-row', '.grid-row'];
  await tab.addInitScript((all) => {
    for (const selector of all) {
      new MutationObserver((_, observer) => {
        if (document.querySelector(selector) === null) return;
        observer.disconnect();
        requestAnimationFrame(() => setTimeout(() => console.info(`${selector}: ${performance.now()}`)));
      }).observe(document, { childList: true, subtree: true });
    }
  }, selectors);
  const shown = selectors.map((selector) =>
    tab.waitForEvent('console', (line) => line.text().startsWith(`${selector}:`)),
  );
  await tab.goto('/files', { waitUntil: 'commit' });
  return (await Promise.all(shown)).map((line) => Number(line.text().split(': ')[1]));
}

async function measureStarts(what: string, open: () => Promise<Page>) {
  const [shown, working, sizes]: [number[], number[], number[]] = [[], [], []];
  for (let run = 0; run < RUNS; run++) {
    page = await open();
    await sleep(1000);
    const before = link.bytes;
    const [names = 0, list = 0] = await start(page);
    await sleep(SETTLE_MS);
    shown.push(names);
    working.push(list);
    sizes.push(link.bytes - before);
  }
  report(`${what} shows files after`, median(shown), `ms (${shown.map(Math.round).join(', ')})`);
  report(`${what} has a working list after`, median(working), 'ms');
  report(`${what} moves`, median(sizes) / 1000, 'kB');
}

test('a first visit', LONG, () =>
  measureStarts('a first visit', async () => {
    for (const context of browser.contexts()) await context.close();
    const fresh = await openPage(browser, link.address, PHONE);
    await api.lendTo(fresh);
    return fresh;
  }),
);

test('a warm start', LONG, () =>
  measureStarts('a warm start', async () => {
    await page.close();
    return page.context().newPage();
  }),
);

test('the timeline', LONG, async () => {
  const started = performance.now();
  await page.getByRole('link', { name: 'Photos' }).tap();
  await page.locator('.photo img').first().waitFor();
  await page.getByText('100,000 items').waitFor();
  report('the timeline shows its first picture after', performance.now() - started, 'ms');
  await sleep(SETTLE_MS);
  // It drags at reading speed, flings, and then jumps through all years, pausing so that pictures load.
  const tasks = await page.locator('.timeline').evaluate(async (timeline) => {
    const durations: number[] = [];
    new PerformanceObserver((list) =>
      durations.push(...list.getEntries().map(({ duration }) => duration)),
    ).observe({ type: 'longtask' });
    const scroll = async (step: number, frameCount: number) => {
      for (let frame = 0; frame < frameCount; frame++) {
        timeline.scrollTop += step;
        await new Promise(requestAnimationFrame);
      }
      await new Promise((done) => setTimeout(done, 1500));
    };
    await scroll(15, 400);
    await scroll(150, 200);
    for (let part = 0; part < 10; part++) await scroll(timeline.scrollHeight / 300, 30);
    return durations;
  });
  await page.locator('.photo img').first().waitFor();
  report(
    'longest task while it scrolls (0: none above 50)',
    Math.max(0, ...tasks),
    `ms (${tasks.length} above 50)`,
  );
});

test('a backup', LONG, async () => {
  const directory = mkdtempSync(join(tmpdir(), 'cloudsync-bench-'));
  const paths = Array.from({ length: 20 }, (_, at) => join(directory, `new ${at}.png`));
  for (const path of paths) writeFileSync(path, dated(png(400, 300), new Date(), randomBytes(300_000)));
  await page.getByLabel('Photos to back up').setInputFiles(paths);
  await page.getByText('20 files uploaded').waitFor();
  await sleep(2 * SETTLE_MS);
  const [before, uploads] = [link.bytes, [] as string[]];
  page.on('request', (request) => /\/(content|uploads)\b/.test(request.url()) && uploads.push(request.url()));
  await page.getByLabel('Photos to back up').setInputFiles(paths);
  await page.getByText('Duplicates skipped: 20').waitFor();
  await sleep(SETTLE_MS);
  report(
    'a second backup of 6 MB uploads',
    uploads.length,
    `files, and moves ${((link.bytes - before) / 1000).toFixed(1)} kB`,
  );
  rmSync(directory, { recursive: true });
});

test('a hidden app', LONG, async () => {
  await setHidden(page, true);
  // The goodbye of its WebSocket.
  await sleep(1000);
  const before = link.bytes;
  await new Tree(api).mkdir('/Made meanwhile');
  await sleep(HIDDEN_SECONDS * 1000);
  report(`${HIDDEN_SECONDS} hidden seconds move`, link.bytes - before, 'bytes');
});
