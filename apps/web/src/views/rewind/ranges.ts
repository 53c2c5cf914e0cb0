import type { Periods } from '../../api/rewinds';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;

/** What the chart can show, shortest first. */
const RANGES = {
  hour: { period: MINUTE, count: 60 },
  day: { period: 30 * MINUTE, count: 48 },
  week: { period: 3 * HOUR, count: 56 },
  month: { period: 12 * HOUR, count: 60 },
};

export type Range = keyof typeof RANGES;

/** The bars of a range. They begin at round local times, and the last one holds `now`. */
export function periodsOf(range: Range, now: number): Periods {
  const { period, count } = RANGES[range];
  const local = now - new Date(now).getTimezoneOffset() * MINUTE;
  return { from: now - (local % period) - (count - 1) * period, period, count };
}

/** The shortest range that shows a time, or else the longest. */
export function rangeAround(time: number, now: number): Range {
  return (Object.keys(RANGES) as Range[]).find((range) => periodsOf(range, now).from <= time) ?? 'month';
}

/** The first bar with changes that a rewind to `time` may undo. Negative for a time before the chart. */
export function barAt({ from, period, count }: Periods, time: number): number {
  return Math.min(Math.floor((time - from) / period), count - 1);
}
