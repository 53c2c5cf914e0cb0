import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect } from 'vitest';
import { complaints, openPage, picture, startBrowser } from './browser';
import { Cluster } from './cluster/cluster';

/** One browser for the tests of a file. */
export let browser: Browser;
/** A cluster in memory for each of them. */
export let cluster: Cluster;
/** A private window that looks at it. */
export let page: Page;
/** An empty directory for what is uploaded. */
export let files: string;

/** Has each test of a file begin anew, with a cluster that `prepare` has filled, and fail when a page complains. */
export function setStage(prepare: (cluster: Cluster) => unknown, options?: BrowserContextOptions) {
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
    if (task.result?.state === 'fail') await picture(page, `failed ${task.name.slice(0, 30)}`);
    for (const context of browser.contexts()) await context.close();
    await cluster.stop();
    rmSync(files, { recursive: true });
    expect(complaints.splice(0)).toEqual([]);
  });
}

/** Another window takes the place of the one that is there. */
export async function reopen(options: BrowserContextOptions) {
  await page.context().close();
  page = await openPage(browser, cluster.address, options);
}
