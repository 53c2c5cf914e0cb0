import { expect, test } from 'vitest';
import { barAt, periodsOf, rangeAround } from './ranges';

const at = (day: number, hour: number, minute = 0) => new Date(2026, 0, day, hour, minute).getTime();
const NOW = at(20, 14, 40) + 1234;

test.each([
  ['hour', at(20, 14, 40)],
  ['day', at(20, 14, 30)],
  ['week', at(20, 12)],
  ['month', at(20, 12)],
] as const)('the last bar of the %s begins at a round time and holds the present', (range, start) => {
  const periods = periodsOf(range, NOW);
  expect(periods.from + (periods.count - 1) * periods.period).toBe(start);
  expect([start - 1, start, NOW].map((time) => periods.count - barAt(periods, time))).toEqual([2, 1, 1]);
});

test('a time is shown in the shortest range that holds it', () => {
  const times = [at(20, 14), at(20, 13), at(18, 0), at(2, 0), 0];
  expect(times.map((time) => rangeAround(time, NOW))).toEqual(['hour', 'day', 'week', 'month', 'month']);
});
