import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, expect, inject, type TestContext } from 'vitest';
import { openPage, screenshot, startBrowser, takeErrors } from './browser';
import { Cluster } from './cluster';
import { Server } from './server';

/** One browser for the tests of a file. */
export let browser: Browser;
/** The node that all tests share, unless this test has started its own. */
export let cluster: Cluster;
/** A private window connected to the cluster. */
export let page: Page;
/** An empty directory for files to upload. */
export let files: string;

let windowOptions: BrowserContextOptions = {};
let ownServer: Server | undefined;

/** Gives each test a window and names of its own, and fails it on page errors. */
export function setUpStage(options: BrowserContextOptions = {}) {
  setUpBrowser(options);
  beforeEach(begin);
  afterEach(async ({ task }) => {
    await describeFailure(task).finally(end);
    expectNoPageErrors();
  });
}

/** Like `setUpStage`, for a file whose tests are the steps of one story. */
export function setUpStory() {
  setUpBrowser({});
  beforeAll(begin);
  afterAll(end);
  afterEach(async ({ task }) => {
    await describeFailure(task);
    expectNoPageErrors();
  });
}

/**
 * Moves the test to a new cluster, in which names need no suffix. It is for tests that stop the node, need
 * other options of `cloudsync up`, or look at the whole cluster.
 */
export async function startOwnCluster(...options: string[]): Promise<Server> {
  ownServer = await Server.create(inject('sharedServer').binary, options);
  await moveTo(new Cluster(ownServer.access));
  return ownServer;
}

/** Moves the test to a cluster that its file has started. */
export async function moveTo(other: Cluster) {
  cluster = other;
  await reopen(windowOptions);
}

/** Replaces the current window with a new one. */
export async function reopen(options: BrowserContextOptions) {
  await page.context().close();
  page = await openPage(browser, cluster.address, options);
}

function setUpBrowser(options: BrowserContextOptions) {
  windowOptions = options;
  beforeAll(async () => {
    browser = await startBrowser();
  });
  afterAll(() => browser.close());
}

async function begin() {
  files = mkdtempSync(join(tmpdir(), 'cloudsync-web-'));
  cluster = new Cluster(inject('sharedServer'), `-${randomBytes(3).toString('hex')}`);
  page = await openPage(browser, cluster.address, windowOptions);
}

const openPages = () => browser.contexts().flatMap((context) => context.pages());

async function describeFailure(task: TestContext['task']) {
  if (task.result?.state !== 'fail' || task.fails) return;
  for (const [index, each] of openPages().entries()) {
    console.log(`${each.url()}\n${await each.locator('body').ariaSnapshot()}`);
    await screenshot(each, `failed ${task.name.slice(0, 30)} ${index}`);
  }
}

function expectNoPageErrors() {
  expect(takeErrors()).toEqual([]);
}

async function end() {
  // A route that is still fetching would throw when its window closes.
  for (const each of openPages()) await each.unrouteAll({ behavior: 'ignoreErrors' });
  for (const context of browser.contexts()) await context.close();
  if (!process.env['KEEP_WORK']) rmSync(files, { recursive: true });
  const server = ownServer;
  ownServer = undefined;
  await server?.remove();
}
