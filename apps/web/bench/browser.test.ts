import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, test } from 'vitest';
import { dropPaths, openPage, signIn, startBrowser } from '../tests/support/browser';
import { median, report } from './figures';

/**
 * Measures user-visible latency in a real browser against a real cluster; `bench/drivers/browser.py` prints the
 * results. There are no timing assertions.
 */
const address = process.env['CLOUDSYNC_WEB_URL'] ?? '';
const password = process.env['ANN_PASSWORD'] ?? '';
const ENTRY_COUNT = 100_000;
const RUNS = 5;

let browser: Browser;
let page: Page;
let files: string;

beforeAll(async () => {
  browser = await startBrowser();
  page = await openPage(browser, address);
  page.setDefaultTimeout(300_000);
  files = mkdtempSync(join(tmpdir(), 'cloudsync-bench-'));
});
afterAll(async () => {
  await browser.close();
  rmSync(files, { recursive: true });
});

/** Milliseconds from a user action to the resulting paint. */
async function timeUntilVisible(selector: string, act: () => Promise<unknown>): Promise<number> {
  await page.evaluate((wanted) => {
    const times = { started: 0, seen: 0 };
    Object.assign(window, { times });
    const begin = () => (times.started ||= performance.now());
    for (const event of ['click', 'keydown'])
      window.addEventListener(event, begin, { capture: true, once: true });
    const poll = () => {
      if (times.started > 0 && document.querySelector(wanted) !== null) times.seen = performance.now();
      else requestAnimationFrame(poll);
    };
    requestAnimationFrame(poll);
  }, selector);
  await act();
  const seen = await page.waitForFunction(() => {
    const { times } = window as unknown as { times: { started: number; seen: number } };
    return times.seen > 0 && times.seen - times.started;
  });
  return seen.jsonValue() as Promise<number>;
}

async function callApi(method: string, path: string, json: unknown): Promise<void> {
  const status = await page.evaluate(
    async ([method, path, body]) => {
      const headers = { 'Content-Type': 'application/json' };
      return (await fetch(`/api/v1${path}`, { method, body, headers })).status;
    },
    [method, path, JSON.stringify(json)] as const,
  );
  if (status >= 300) throw new Error(`${method} ${path}: ${status}`);
}

test('sign-in', { timeout: 600_000 }, async () => {
  await page.goto('/');
  await signIn(page, 'ann', password);
  await page.getByLabel('New password').fill('ann likes long words');
  await page.keyboard.press('Enter');
  await page.getByText('This folder is empty').waitFor();
  await callApi('POST', '/changes', {
    changes: [
      { op: 'mkdir', path: '/many' },
      { op: 'mkdir', path: '/few' },
    ],
  });
  await page.evaluate(() => fetch('/api/v1/content?path=/seed.jpg', { method: 'PUT', body: 'x' }));
  for (let start = 0; start < ENTRY_COUNT; start += 500) {
    const copy = (_: unknown, index: number) => {
      const name = `photo ${String(start + index).padStart(6, '0')}.jpg`;
      return { op: 'copy', path: '/seed.jpg', to: `/many/${name}` };
    };
    await callApi('POST', '/changes', { changes: Array.from({ length: 500 }, copy) });
  }
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    await page.evaluate(() => fetch('/api/v1/session', { method: 'DELETE' }));
    await page.goto('/');
    await page.getByLabel('Name').fill('ann');
    await page.getByLabel('Password').fill('ann likes long words');
    times.push(await timeUntilVisible('.grid-row', () => page.keyboard.press('Enter')));
  }
  report('sign-in to first rows', median(times), 'ms');
});

test('bytes transferred for the first screen of a large folder', { timeout: 600_000 }, async () => {
  const session = await page.context().newCDPSession(page);
  const apiRequests = new Set<string>();
  let size = 0;
  session.on('Network.requestWillBeSent', ({ requestId, request }) => {
    const { pathname, searchParams } = new URL(request.url);
    // Later pages load while the user reads the first.
    if (pathname.startsWith('/api/') && !searchParams.has('after')) apiRequests.add(requestId);
  });
  session.on('Network.loadingFinished', ({ requestId, encodedDataLength }) => {
    if (apiRequests.has(requestId)) size += encodedDataLength;
  });
  await session.send('Network.enable');
  await page.goto('/files/many');
  await page.locator('.grid-row').first().waitFor();
  await session.detach();
  report(`answers of the API until ${ENTRY_COUNT} rows begin to be shown`, size / 1000, 'kB');
  await page.goto('/');
});

test('a hundred thousand rows', { timeout: 600_000 }, async () => {
  await page.getByRole('link', { name: 'many' }).click();
  await page.waitForFunction(
    (count) => document.querySelector('[role=grid]')?.getAttribute('aria-rowcount') === String(count + 1),
    ENTRY_COUNT,
  );
  await page.evaluate(() => {
    const tasks: number[] = [];
    Object.assign(window, { tasks });
    new PerformanceObserver((list) =>
      tasks.push(...list.getEntries().map(({ duration }) => duration)),
    ).observe({
      type: 'longtask',
    });
  });
  await page.mouse.move(700, 500);
  for (let step = 0; step < 200; step++) await page.mouse.wheel(0, 3000);
  const longest = await page.evaluate(() => Math.max(0, ...(window as unknown as { tasks: number[] }).tasks));
  report(`longest task while ${ENTRY_COUNT} rows are scrolled (0: none above 50)`, longest, 'ms');
  const session = await page.context().newCDPSession(page);
  await session.send('HeapProfiler.collectGarbage');
  const { usedSize } = await session.send('Runtime.getHeapUsage');
  report('heap with them', usedSize / 1e6, 'MB');
});

test('a cached folder', { timeout: 600_000 }, async () => {
  await callApi('POST', '/changes', { changes: [{ op: 'mkdir', path: '/few/inside' }] });
  const times: number[] = [];
  for (let run = 0; run <= RUNS; run++) {
    await page.getByRole('link', { name: 'My files' }).first().click();
    await page.getByRole('row', { name: 'few' }).waitFor();
    const link = page.getByRole('link', { name: 'few' });
    times.push(await timeUntilVisible('.grid-row a[href="/files/few/inside"]', () => link.click()));
  }
  report('a folder that was seen before', median(times.slice(1)), 'ms');
});

test('changes by others', { timeout: 600_000 }, async () => {
  const other = await openPage(browser, address);
  await other.goto('/');
  await signIn(other, 'ann', 'ann likes long words');
  await other.getByRole('grid').waitFor();
  const times: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const seen = page
      .getByRole('row', { name: `news ${run}` })
      .waitFor()
      .then(() => performance.now());
    await other.evaluate(
      (run) =>
        fetch('/api/v1/changes', {
          method: 'POST',
          body: JSON.stringify({ changes: [{ op: 'mkdir', path: `/few/news ${run}` }] }),
          headers: { 'Content-Type': 'application/json' },
        }),
      run,
    );
    const made = performance.now();
    times.push(Math.max(0, (await seen) - made));
  }
  await other.context().close();
  report('a change by somebody else is seen after', median(times), 'ms');
});

test('a thousand files', { timeout: 600_000 }, async () => {
  const folder = join(files, 'thousand');
  mkdirSync(folder);
  for (let number = 0; number < 1000; number++) {
    writeFileSync(join(folder, `${number}.bin`), Buffer.alloc(10_000, `${number} `));
  }
  const started = performance.now();
  await dropPaths(page, [folder]);
  await page.getByText('1,000 files uploaded').waitFor();
  report('1,000 files of 10 kB uploaded', (performance.now() - started) / 1000, 's');
});
