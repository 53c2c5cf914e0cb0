import { expect, test } from 'vitest';
import { isFound } from './search';

test('a search finds parts of words in any order, ignoring case and accents', () => {
  const texts = ['jmueller', 'Jörg Müller', 'joerg@example.org'];
  for (const search of ['', 'jorg', 'MÜLLER jö', 'muller @example', ' jm ']) {
    expect(isFound(search, texts), search).toBe(true);
  }
  expect(isFound('jörg meier', texts)).toBe(false);
  expect(isFound('はし', ['はし'])).toBe(true);
});
