import { expect, test } from 'vitest';
import { filterOf } from './auditFilter';

const NONE = { words: '', action: '', firstDay: '', lastDay: '' };

test('empty fields leave the search open', () => {
  expect(filterOf(NONE)).toEqual({ q: '', since: undefined, until: undefined });
});

test('one day reaches from its first moment to its last', () => {
  const { since, until } = filterOf({ ...NONE, firstDay: '2027-03-28', lastDay: '2027-03-28' });
  expect([since, until]).toEqual([new Date(2027, 2, 28).getTime(), new Date(2027, 2, 29).getTime() - 1]);
});

test('a year that is still being typed is no negative time', () => {
  expect(filterOf({ ...NONE, firstDay: '0020-01-04' }).since).toBe(0);
});
