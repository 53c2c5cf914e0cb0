import { expect, test } from 'vitest';
import { all, extend, goTo, keep, NO_SELECTION, only, toggle, type Selection } from './selection';

const IDS = ['a', 'b', 'c', 'd', 'e'];

function check(selection: Selection, chosen: string, active?: string) {
  expect([...selection.chosen].sort().join('')).toBe(chosen);
  expect(selection.active).toBe(active);
}

test('one row, several rows or a range can be selected', () => {
  check(only('b'), 'b', 'b');
  check(toggle(only('b'), 'd'), 'bd', 'd');
  check(toggle(only('b'), 'b'), '', 'b');
  check(extend(only('d'), IDS, 'b'), 'bcd', 'b');
  check(extend(extend(only('c'), IDS, 'a'), IDS, 'd'), 'cd', 'd');
  check(extend(NO_SELECTION, IDS, 'b'), 'ab', 'b');
  check(goTo(only('a'), 'c'), 'a', 'c');
  check(all(only('a'), IDS), 'abcde', 'a');
});

test('removed entries are deselected', () => {
  check(keep(all(only('a'), IDS), ['b', 'c'], String), 'bc');
  check(keep(toggle(only('a'), 'b'), ['b', 'c'], String), 'b', 'b');
  const selection = only('a');
  expect(keep(selection, IDS, String)).toBe(selection);
});
