import { expect, test } from 'vitest';
import type { Activities, Activity } from '../../api/schema';
import { earlierOf, findLater } from './steps';

const MINUTE = 60_000;
const makeActivity = (seq: number, who: string, time = seq * MINUTE): Activity => {
  return { seq, time, who, what: 'changed', path: '/a' };
};

/** A fake server that returns one page at a time. */
const fakePages = (all: Activity[]) => (before: number | undefined) => {
  const older = all.filter(({ seq }) => seq < (before ?? Infinity)).reverse();
  const activities = older.slice(0, 100);
  const next = older.length > 100 ? (activities.at(-1)?.seq ?? null) : null;
  return Promise.resolve<Activities>({ activities, next });
};

test('changes made together are one step', async () => {
  const all = [
    makeActivity(1, 'ann'),
    makeActivity(2, 'bob', 2 * MINUTE),
    makeActivity(3, 'bob', 2 * MINUTE + 5),
    makeActivity(4, 'ann'),
  ];
  expect(earlierOf({ activities: [...all].reverse(), next: null })?.seq).toBe(3);
  expect(earlierOf({ activities: all.slice(1, 3).reverse(), next: null })).toBeUndefined();
  expect((await findLater(1, fakePages(all)))?.seq).toBe(3);
  expect((await findLater(3, fakePages(all)))?.seq).toBe(4);
  expect(await findLater(4, fakePages(all))).toBeUndefined();
});

test('the next change is found however far away it is', async () => {
  for (const distance of [2, 100, 101, 5_000, 2_000_000]) {
    const all = [
      makeActivity(1, 'ann'),
      makeActivity(1 + distance, 'bob'),
      makeActivity(2 + distance, 'ann'),
    ];
    expect((await findLater(1, fakePages(all)))?.seq).toBe(1 + distance);
  }
  const busy = Array.from({ length: 900 }, (_, index) => makeActivity(1000 + index, 'ann'));
  expect((await findLater(1, fakePages(busy)))?.seq).toBe(1000);
});
