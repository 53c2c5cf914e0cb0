import { expect, test } from 'vitest';
import { countSpareDrives } from './drives';

test.for([
  { sizes: [6], want: 0 },
  { sizes: [1, 1, 1, 3], want: 0 },
  { sizes: [2, 2, 2], want: 1 },
  { sizes: [1, 1, 1, 1, 2], want: 1 },
  { sizes: [1, 1, 1, 1, 1, 1], want: 2 },
])('if two disks may fail, so may $want of drives with $sizes disks', ({ sizes, want }) => {
  const drives = sizes.map((length) => ({ disks: Array.from({ length }) }));
  expect(countSpareDrives(drives, 2)).toBe(want);
});
