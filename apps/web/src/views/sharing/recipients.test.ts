import { expect, test } from 'vitest';
import { matchRecipients, takeList } from './recipients';

test.each([
  ['bob, ann@example.org;group/design\n bob', ['bob', 'ann@example.org', 'group/design'], ''],
  [
    '"Lee, Ann" <ann@example.org>, Bob Low <Bob@example.org>;mailto:cy@example.org',
    ['ann@example.org', 'bob@example.org', 'cy@example.org'],
    '',
  ],
  [' ,; \n', [], ''],
  ['Ann Miller', [], 'Ann Miller'],
  ['ann miller', [], 'ann miller'],
  ['"ann, miller"', [], '"ann, miller"'],
  ['Miller, Ann <am@example.org>', ['am@example.org'], 'Miller'],
  ['bob\nAnn Miller\nÜnal 山田', ['bob'], 'Ann Miller, Ünal 山田'],
])('only exact entries of %j are chosen', (text, logins, rest) => {
  expect(takeList({ chosen: [], text })).toEqual({ chosen: logins.map((who) => ({ who })), text: rest });
});

test.each([
  ['Bo', ['bob', 'group/boat']],
  ['ob', ['bob', 'rob']],
  ['group/b', ['group/boat']],
  ['ann', ['ann', 'am']],
  ['Ann Muller', ['am']],
  ['Müller, Ann', ['am']],
  ['Ann Smith', []],
  ['lee@', ['ann']],
])('%j suggests %j', (text, logins) => {
  const known = [
    ...['rob', 'bob', 'group/boat'].map((who) => ({ who })),
    { who: 'am', name: 'Ann Müller' },
    { who: 'ann', name: 'Ann Lee', email: 'lee@example.org' },
  ];
  expect(matchRecipients(known, text).map(({ who }) => who)).toEqual(logins);
});
