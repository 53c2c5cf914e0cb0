import { expect, test } from 'vitest';
import { Speed } from './speed';

test('only recently sent bytes count', () => {
  const speed = new Speed();
  expect(speed.at(0, 0)).toBe(0);
  expect(speed.at(0.1, 100)).toBe(0);
  expect(speed.at(1, 1000)).toBe(1000);
  // Ten seconds of nothing, then faster than before.
  speed.at(11, 1000);
  expect(speed.at(12, 5000)).toBe(4000);
  // Data is resent.
  expect(speed.at(13, 0)).toBe(0);
});
