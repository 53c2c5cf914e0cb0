import { expect, test } from 'vitest';
import { NO_TERMS, readTerms } from '../places/terms';
import { queryOf } from './search';

const YEAR = 365 * 24 * 3600 * 1000;
const FOLDER = { ns: '7', path: '/a' };

test('without filters, everything is searched', () => {
  expect(queryOf({ ...NO_TERMS, q: 'tax' }, FOLDER, 0)).toEqual({ q: 'tax' });
});

test('each filter becomes a parameter', () => {
  const terms = readTerms('?q=a&kind=pdf&owner=bob&time=year&size=huge&access=private&scope=folder');
  expect(queryOf(terms, FOLDER, 3 * YEAR)).toEqual({
    ...{ q: 'a', kind: 'pdf', owner: 'bob', after: 2 * YEAR },
    ...{ size_min: 1_000_000_001, shared: false, ...FOLDER },
  });
  expect(queryOf(readTerms('?time=older'), FOLDER, 3 * YEAR)).toEqual({ q: '', before: 2 * YEAR });
});
