import axe from 'axe-core';
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { chromium, type Browser, type BrowserContextOptions, type Page } from 'playwright-core';
import { expect } from 'vitest';

/** The password that people in tests choose. */
export const PASSWORD = 'a long secret';

const DISABLED_FEATURES = [
  // Every window would load the address bar's two pages, which costs more than most tests do.
  'WebUIOmniboxAimPopup',
  'WebUIOmniboxPopup',
  // This list replaces Playwright's, which has the rest: these contact Google,
  'AimEnabled',
  'NetworkTimeServiceQuerying',
  'OptimizationHints',
  'PreconnectToSearch',
  // and these get in the way of automation.
  'AvoidCorsURLLoaderRestartOnRedirect',
  'AvoidUnnecessaryBeforeUnloadCheckSync',
  'DestroyProfileOnBrowserClose',
  'HttpsFirstBalancedModeAutoEnable',
  'HttpsUpgrades',
  'LensOverlay',
  'MediaRouter',
  'PaintHolding',
  'SuppressFullscreenFromUnfocusedView',
  'ThirdPartyStoragePartitioning',
];

/** Starts the Chromium that is on the PATH, or the browser that CLOUDSYNC_BROWSER names. */
export function startBrowser(): Promise<Browser> {
  const executablePath =
    process.env['CLOUDSYNC_BROWSER'] ?? execFileSync('which', ['chromium']).toString().trim();
  // Disable the browser's background network traffic.
  const args = [
    '--disable-quic',
    '--disable-sync',
    '--disable-background-networking',
    '--disable-component-update',
    `--disable-features=${DISABLED_FEATURES.join(',')}`,
  ];
  return chromium.launch({ executablePath, args });
}

/** Opens a private window. Errors and Content-Security-Policy violations in any of its tabs fail the test. */
export async function openPage(
  browser: Browser,
  baseURL: string,
  options: BrowserContextOptions = {},
): Promise<Page> {
  const context = await browser.newContext({
    baseURL,
    locale: 'en-GB',
    timezoneId: 'UTC',
    viewport: { width: 1240, height: 800 },
    // The service worker's cache would mask a stopped server.
    serviceWorkers: 'block',
    ...options,
  });
  context.on('weberror', (error) => uncaughtErrors.push(error.error().stack ?? error.error().message));
  context.on('page', (tab) =>
    tab.on('console', (message) => {
      // Browsers log expected error responses as errors.
      const isRefusal = /Failed to load resource|WebSocket connection/.test(message.text());
      if (message.type() === 'error' && !isRefusal) pageErrors.push(message.text());
    }),
  );
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  return page;
}

/** What the pages have logged as errors. A test may remove those that it expects. */
export const pageErrors: string[] = [];
const uncaughtErrors: string[] = [];

/** Returns and forgets the errors of all tabs, including the uncaught ones, which no test can excuse. */
export function takeErrors(): string[] {
  return [...uncaughtErrors.splice(0), ...pageErrors.splice(0)];
}

export async function signIn(page: Page, login: string, password = PASSWORD) {
  // This selector works in any language.
  const form = page.locator('form:has(input[autocomplete=username])');
  await form.locator('input[autocomplete=username]').fill(login);
  await form.locator('input[type=password]').fill(password);
  await form.locator('button[type=submit]').click();
}

/** Simulates dragging local files and folders into the window. */
export async function dropPaths(page: Page, paths: string[], onto = page.getByRole('main')) {
  const drop = await dragPaths(page, paths, onto);
  await drop();
}

/** Holds them over an element. The returned function lets go. */
export async function dragPaths(page: Page, paths: string[], onto = page.getByRole('main')) {
  const box = await onto.boundingBox();
  if (box === null) throw new Error('the drop target is not visible');
  const session = await page.context().newCDPSession(page);
  const [x, y] = [box.x + box.width / 2, box.y + box.height / 2];
  const data = { items: [], files: paths, dragOperationsMask: 1 };
  for (const type of ['dragEnter', 'dragOver'] as const)
    await session.send('Input.dispatchDragEvent', { type, x, y, data });
  return async () => {
    await session.send('Input.dispatchDragEvent', { type: 'drop', x, y, data });
    await session.detach();
  };
}

/** The rules that depend on colours and sizes rather than content. */
export const VISUAL_RULES = ['color-contrast', 'scrollable-region-focusable'];

/**
 * Asserts that the page is accessible to screen reader and keyboard users. Checks everything unless `rules`
 * is given.
 */
export async function expectAccessible(page: Page, rules?: readonly string[]) {
  // Do not measure colours in mid-transition.
  await page.evaluate(() => {
    const isTransient = (each: Animation) => each.effect?.getComputedTiming().endTime !== Infinity;
    return Promise.allSettled(
      document
        .getAnimations()
        .filter(isTransient)
        .map(({ finished }) => finished),
    );
  });
  // The Content-Security-Policy forbids injecting a script element.
  if (await page.evaluate('window.axe === undefined'))
    await page.evaluate(`(() => { const module = undefined, define = undefined; ${axe.source} })()`);
  const options = { resultTypes: ['violations'], ...(rules && { runOnly: rules }) };
  const found = await page.evaluate<{ id: string; nodes: string[] }[]>(`(() => {
    return window.axe.run(document, ${JSON.stringify(options)})
      .then(({ violations }) => violations.map(({ id, nodes }) => ({ id, nodes: nodes.map(({ html }) => html) })));
  })()`);
  expect(found).toEqual([]);
}

/** Takes a screenshot if PICTURES names a directory. */
export async function screenshot(page: Page, name: string) {
  const directory = process.env['PICTURES'];
  if (directory === undefined) return;
  mkdirSync(directory, { recursive: true });
  await page.screenshot({ path: join(directory, `${name}.png`), animations: 'disabled' });
}
