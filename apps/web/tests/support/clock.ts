import type { Page } from 'playwright-core';
import { vi } from 'vitest';

export const HOUR = 60 * 60_000;
export const DAY = 24 * HOUR;

/** Returns a time that is later than all changes so far, and earlier than all that follow. */
export async function markTime(): Promise<number> {
  const time = Date.now() + 1;
  await vi.waitUntil(() => Date.now() > time, { interval: 1 });
  return time;
}

/**
 * Stops the page's date at `span` after `time`. The server cannot backdate a change, but this way "A week
 * ago" can mean a moment of the test. The page must be in UTC, where all days are equally long.
 */
export function lookBackOn(page: Page, time: number, span: number) {
  return page.clock.setFixedTime(time + span);
}
