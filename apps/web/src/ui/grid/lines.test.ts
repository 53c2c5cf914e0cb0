import { expect, test } from 'vitest';
import { arrange } from './lines';

test('files start a new line, and the arrows keep their column', () => {
  // 0 1 2
  // 3
  // 4 5 6
  // 7 8
  const { lineCount, startOf, below } = arrange(9, 4, 3);
  expect(lineCount).toBe(4);
  expect([0, 1, 2, 3, 4].map(startOf)).toEqual([0, 3, 4, 7, 9]);
  expect([0, 2, 3, 5, 6, 7].map((index) => below(index, 1))).toEqual([3, 3, 4, 8, 8, 8]);
  expect([1, 3, 6, 8].map((index) => below(index, -1))).toEqual([0, 0, 3, 5]);
});
