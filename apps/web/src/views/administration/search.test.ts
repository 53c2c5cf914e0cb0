import { expect, test } from 'vitest';
import { matchesSearch } from './search';

test('a search finds parts of words in any order, ignoring case and accents', () => {
  const texts = ['jmueller', 'Jörg Müller', 'joerg@example.org'];
  for (const search of ['', 'jorg', 'MÜLLER jö', 'muller @example', ' jm ']) {
    expect(matchesSearch(search, texts), search).toBe(true);
  }
  expect(matchesSearch('jörg meier', texts)).toBe(false);
  expect(matchesSearch('はし', ['はし'])).toBe(true);
});
