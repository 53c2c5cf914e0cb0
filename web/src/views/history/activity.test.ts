import { expect, test } from 'vitest';
import type { Activity, ActivityKind } from '../../api/history';
import { byDays, whereNow } from './activity';

const NOON = new Date('2026-05-04T12:00').getTime();
const DAY = 24 * 60 * 60 * 1000;
const did = (seq: number, who: string, what: ActivityKind, path: string, from?: string): Activity => {
  return { seq, time: NOON + seq * 1000, who, what, path, ...(from !== undefined && { from }) };
};

test('similar events share a line within each day', () => {
  const all = [
    did(4, 'ann', 'created', '/c'),
    did(3, 'ann', 'created', '/b'),
    did(2, 'bob', 'created', '/a'),
    { ...did(1, 'bob', 'created', '/z'), time: NOON - DAY },
  ];
  const days = byDays(all).map(({ items }) => items.map(({ activities }) => activities.length));
  expect(days).toEqual([[2, 1], [1]]);
});

test('moved entries are located, deleted ones only once restored', () => {
  const created = did(1, 'ann', 'created', '/old/a');
  const moved = did(2, 'ann', 'moved', '/new', '/old');
  const removed = did(3, 'ann', 'removed', '/new/a');
  const restored = did(4, 'ann', 'restored', '/new');
  expect(whereNow(created, [created])).toBe('/old/a');
  expect(whereNow(created, [moved, created])).toBe('/new/a');
  expect(whereNow(created, [removed, moved, created])).toBeUndefined();
  expect(whereNow(removed, [removed])).toBeUndefined();
  expect(whereNow(created, [restored, removed, moved, created])).toBe('/new/a');
  expect(whereNow(did(1, 'ann', 'created', '/older'), [moved])).toBe('/older');
});
