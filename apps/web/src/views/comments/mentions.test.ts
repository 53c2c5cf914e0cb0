import { expect, test } from 'vitest';
import { mentionsIn, typedMention } from './mentions';

test('mentions end before punctuation, and an address is none', () => {
  expect(mentionsIn('@ann, (@Bob) and @c@example.org. Not d@example.org, @ann')).toEqual([
    'ann',
    'bob',
    'c@example.org',
  ]);
});

test('a mention is being typed for two words', () => {
  const texts = ['Hi @', 'Hi @Jö', '@Bob O', '@ann @b', 'Hi @ann ', '@ann look here', 'a@b'];
  expect(texts.map(typedMention)).toEqual(['', 'Jö', 'Bob O', 'b', undefined, undefined, undefined]);
});
