import { expect, test } from 'vitest';
import type { Entry } from '../api/schema';
import { sorted, type SortKey } from './sorting';

const entry = (name: string, size = 0, modified = 0): Entry => {
  const kind = name.endsWith('/') ? 'dir' : 'file';
  return { name, id: name, kind, size, modified, version: 1, media_type: '', etag: '', shared: false };
};
const ENTRIES = [entry('b10', 3, 1), entry('z/'), entry('B2', 1, 3), entry('a/'), entry('c', 1, 2)];

function check(by: SortKey, isDescending: boolean, want: string) {
  const names = sorted(ENTRIES, { by, isDescending }).map((each) => each.name);
  expect(names.join(' ')).toBe(want);
}

test('folders come first, and numbers sort by value', () => {
  check('name', false, 'a/ z/ B2 b10 c');
  check('name', true, 'z/ a/ c b10 B2');
  check('size', false, 'a/ z/ B2 c b10');
  check('size', true, 'a/ z/ b10 B2 c');
  check('modified', true, 'a/ z/ B2 c b10');
});
