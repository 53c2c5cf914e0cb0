import { expect, test } from 'vitest';
import { rankRecipients, takeList } from './recipients';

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
  ['Bo', ['bobby', 'bob'], ['bobby', 'bob', 'group/boat-club']],
  ['bob', ['bobby', 'bob'], ['bob', 'bobby']],
  ['club', [], ['group/boat-club']],
  ['group/d', [], ['group/design']],
  ['offent', [], ['group/design']],
  ['Form und', [], ['group/design']],
  ['gro', [], []],
])('%j with the people %j suggests %j', (text, logins, suggested) => {
  const people = logins.map((login) => ({ login, name: '', invited_by: null }));
  const groups = [
    { name: 'boat-club', label: 'boat-club' },
    { name: 'design', label: 'Form und Öffentlichkeit' },
  ];
  expect(rankRecipients(people, groups, text).map(({ who }) => who)).toEqual(suggested);
});
