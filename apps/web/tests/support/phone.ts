/** A phone: its screen, fingers, and going to the background. */
import type { Locator, Page } from 'playwright-core';
import { vi } from 'vitest';
import type { PhotoPage } from '../../src/api/schema';
import type { Api } from './api';

export const PHONE = {
  viewport: { width: 390, height: 844 },
  hasTouch: true,
  isMobile: true,
  serviceWorkers: 'allow',
} as const;

type Point = [x: number, y: number];

async function centreOf(target: Locator): Promise<Point> {
  const box = await target.boundingBox();
  if (box === null) throw new Error('the target is not visible');
  return [box.x + box.width / 2, box.y + box.height / 2];
}

/** Moves fingers through these positions, relative to the target's centre, and lifts them after `hold`. */
export async function touch(target: Locator, steps: Point[][], hold?: () => Promise<unknown>) {
  const [x, y] = await centreOf(target);
  const session = await target.page().context().newCDPSession(target.page());
  for (const [at, points] of steps.entries()) {
    const touchPoints = points.map(([right, down], id) => ({ x: x + right, y: y + down, id }));
    await session.send('Input.dispatchTouchEvent', {
      type: at === 0 ? 'touchStart' : 'touchMove',
      touchPoints,
    });
  }
  await hold?.();
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
  await session.detach();
}

export function swipe(target: Locator, distance: number) {
  return touch(
    target,
    [-0.5, 0, 0.5].map((share) => [[share * distance, 0]]),
  );
}

/** Two fingers, at each of these distances from the centre. */
export function pinch(target: Locator, distances: number[]) {
  return touch(
    target,
    distances.map((distance) => [
      [-distance, 0],
      [distance, 0],
    ]),
  );
}

/** A headless browser never hides a page, so the page is only told so. */
export function setHidden(page: Page, isHidden: boolean) {
  return page.evaluate((hidden) => {
    Object.defineProperty(document, 'hidden', { configurable: true, value: hidden });
    Object.defineProperty(document, 'visibilityState', {
      configurable: true,
      value: hidden ? 'hidden' : 'visible',
    });
    document.dispatchEvent(new Event('visibilitychange', { bubbles: true }));
  }, isHidden);
}

/** Opens the app as it is from the second visit on. */
export async function openInstalled(page: Page, api: Api, address = '/files') {
  await api.lendTo(page);
  await page.goto(address);
  await page.waitForFunction(() => navigator.serviceWorker.controller !== null);
  await page.reload();
}

export async function waitForDates(api: Api, timeout = 60_000) {
  const isDone = async () => (await api.get<PhotoPage>('/photos', { limit: 0 })).indexing === null;
  await vi.waitUntil(isDone, { timeout, interval: 200 });
}
