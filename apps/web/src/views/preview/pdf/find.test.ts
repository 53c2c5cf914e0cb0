import { expect, test } from 'vitest';
import { findIn } from './find';

test.for([
  { pieces: ['Dear coun', 'cil, dear'], query: 'DEAR', want: '0,0-0,4 1,5-1,9' },
  { pieces: ['Dear coun', 'cil, dear'], query: 'r council', want: '0,3-1,3' },
  { pieces: ['the ﬁrst Café'], query: 'first cafe', want: '0,4-0,13' },
  { pieces: ['aaa'], query: 'aa', want: '0,0-0,2' },
  { pieces: ['a b'], query: ' ', want: '' },
])('$query in $pieces', ({ pieces, query, want }) => {
  const found = findIn(pieces, query).map(({ start, end }) => `${start.join()}-${end.join()}`);
  expect(found.join(' ')).toBe(want);
});
