import { expect, test } from 'vitest';
import { complete, suggestionsFor, parseRecipients } from './recipients';

test('pasted lists of names are parsed', () => {
  expect(parseRecipients('bob, ann@example.org;group/design\n bob')).toEqual([
    'bob',
    'ann@example.org',
    'group/design',
  ]);
  expect(
    parseRecipients('"Lee, Ann" <ann@example.org>, Bob Low <bob@example.org>;mailto:cy@example.org'),
  ).toEqual(['ann@example.org', 'bob@example.org', 'cy@example.org']);
  expect(parseRecipients(' ,; \n')).toEqual([]);
  expect(parseRecipients('Ünal 山田')).toEqual(['Ünal', '山田']);
});

test('groups and known people are suggested for the last word typed', () => {
  const known = ['rob', 'bob', 'group/boat', 'ann'];
  expect(suggestionsFor('ann, bo', known)).toEqual(['bob', 'group/boat']);
  expect(suggestionsFor('bob, ob', known)).toEqual(['rob']);
  expect(suggestionsFor('ann, ', known)).toEqual([]);
  expect(complete('ann, bo', 'bob')).toBe('ann, bob, ');
});
