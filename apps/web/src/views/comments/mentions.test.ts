import { expect, test } from 'vitest';
import { mentionsIn, typedMention } from './mentions';

test('mentions end before punctuation, and an address is none', () => {
  expect(mentionsIn('@ann, (@bob) and @c@example.org. Not d@example.org, @ann')).toEqual([
    'ann',
    'bob',
    'c@example.org',
  ]);
});

test('a mention is being typed until a space follows', () => {
  expect(['Hi @', 'Hi @Jö', 'Hi @ann ', 'a@b'].map(typedMention)).toEqual(['', 'Jö', undefined, undefined]);
});
