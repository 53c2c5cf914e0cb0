import { expect, test } from 'vitest';
import type { FileVersion } from '../../api/schema';
import { burstsOf } from './bursts';

function typed(minute: number, more: Partial<FileVersion> = {}): FileVersion {
  const committed = minute * 60_000;
  return {
    version: minute,
    committed,
    modified: committed,
    author: 'ann',
    contributors: ['ann'],
    pin: null,
    size: 1,
    ...more,
  };
}

test.each([
  ['typing in turns', [typed(9), typed(5, { contributors: ['bob'] }), typed(1)], [[9, 5, 1]]],
  ['a pause', [typed(9), typed(3), typed(2)], [[9], [3, 2]]],
  ['an upload', [typed(3), typed(2, { contributors: [] }), typed(1)], [[3], [2], [1]]],
  ['a pin', [typed(3), typed(2, { pin: 'Sent' }), typed(1)], [[3], [2, 1]]],
])('bursts with %s', (_, versions, bursts) => {
  expect(burstsOf(versions).map((burst) => burst.map(({ version }) => version))).toEqual(bursts);
});
