import { expect, test } from 'vitest';
import type { Activity, ActivityKind } from '../../api/schema';
import { groupByDay, currentPathOf } from './activity';

const NOON = new Date('2026-05-04T12:00').getTime();
const DAY = 24 * 60 * 60 * 1000;
const makeActivity = (
  seq: number,
  who: string,
  what: ActivityKind,
  path: string,
  from?: string,
): Activity => {
  return { seq, time: NOON + seq * 1000, who, what, path, ...(from !== undefined && { from }) };
};

test('similar events share a line within each day', () => {
  const all = [
    makeActivity(4, 'ann', 'created', '/c'),
    makeActivity(3, 'ann', 'created', '/b'),
    makeActivity(2, 'bob', 'created', '/a'),
    { ...makeActivity(1, 'bob', 'created', '/z'), time: NOON - DAY },
  ];
  const days = groupByDay(all).map(({ items }) => items.map(({ activities }) => activities.length));
  expect(days).toEqual([[2, 1], [1]]);
});

test('moved entries are located, deleted ones only once restored', () => {
  const created = makeActivity(1, 'ann', 'created', '/old/a');
  const moved = makeActivity(2, 'ann', 'moved', '/new', '/old');
  const removed = makeActivity(3, 'ann', 'removed', '/new/a');
  const restored = makeActivity(4, 'ann', 'restored', '/new');
  expect(currentPathOf(created, [created])).toBe('/old/a');
  expect(currentPathOf(created, [moved, created])).toBe('/new/a');
  expect(currentPathOf(created, [removed, moved, created])).toBeUndefined();
  expect(currentPathOf(removed, [removed])).toBeUndefined();
  expect(currentPathOf(created, [restored, removed, moved, created])).toBe('/new/a');
  expect(currentPathOf(makeActivity(1, 'ann', 'created', '/older'), [moved])).toBe('/older');
});
