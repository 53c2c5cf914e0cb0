import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { pageErrors, openPage, screenshot, startBrowser } from './browser';
import { Cluster } from './cluster/cluster';

/** One browser for the tests of a file. */
export let browser: Browser;
/** A fresh in-memory cluster per test. */
export let cluster: Cluster;
/** A private window connected to the cluster. */
export let page: Page;
/** An empty directory for files to upload. */
export let files: string;

/** Gives each test a fresh cluster filled by `prepare`, and fails it on page errors. */
export function setUpCluster(prepare: (cluster: Cluster) => unknown, options?: BrowserContextOptions) {
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser.close());

  beforeEach(async () => {
    files = mkdtempSync(join(tmpdir(), 'cloudsync-web-'));
    cluster = new Cluster();
    prepare(cluster);
    await cluster.start();
    page = await openPage(browser, cluster.address, options);
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') await screenshot(page, `failed ${task.name.slice(0, 30)}`);
    for (const context of browser.contexts()) await context.close();
    await cluster.stop();
    rmSync(files, { recursive: true });
    expect(pageErrors.splice(0)).toEqual([]);
  });
}

/** Replaces the current window with a new one. */
export async function reopen(options: BrowserContextOptions) {
  await page.context().close();
  page = await openPage(browser, cluster.address, options);
}
