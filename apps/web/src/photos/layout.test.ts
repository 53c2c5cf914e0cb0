import { expect, test } from 'vitest';
import { HEADING_HEIGHT, Layout } from './layout';

const layout = new Layout(
  [7, 1, 100_000].map((count, at) => ({ month: `2026-0${9 - at}`, count })),
  3,
  100,
);
const indexes = (top: number, bottom: number) =>
  layout.between(top, bottom).map(({ cells }) => cells.map(({ index }) => index));

test('each month starts a line of its own', () => {
  expect(indexes(0, 3 * HEADING_HEIGHT + 401)).toEqual([[0, 1, 2, 3, 4, 5, 6], [7], [8, 9, 10]]);
  expect([6, 7, 8].map((index) => layout.topOf(index))).toEqual([244, 388, 532]);
});

test('only what reaches into the span is placed', () => {
  expect(indexes(0, HEADING_HEIGHT)).toEqual([[]]);
  expect(indexes(150, 160)).toEqual([[3, 4, 5]]);
  expect(indexes(layout.height - 1, layout.height + 500)).toEqual([[100_007]]);
});
