import { expect, test } from 'vitest';
import { addressOf, viewOf, type View } from './address';
import { NO_TERMS } from './terms';

const NAMES = [
  'a b',
  '100%',
  '%2F',
  '#1',
  'what?',
  '<b>bold</b>',
  'שלום\u200f',
  'gpj.\u202eexe',
  '👩‍👩‍👧',
  'a&b=c+d',
  '..x',
  'v1.2',
];

test('every name round-trips through the URL', () => {
  const views: View[] = NAMES.flatMap((name) => [
    { view: 'folder', place: { path: `/${name}/${name}` } },
    { view: 'folder', place: { ns: '35', path: `/${name}` } },
    { view: 'folder', place: { link: 'tOk-en_', path: `/${name}` } },
    { view: 'preview', place: { ns: '35', path: `/${name}` } },
    { view: 'past', place: { path: `/${name}` }, time: 1_766_332_800_000 },
  ]);
  for (const view of views) {
    // Parse as a browser does, which normalizes some characters.
    const { pathname, search, hash } = new URL(addressOf(view), 'http://localhost');
    expect(viewOf(pathname)).toEqual(view);
    expect(search + hash).toBe('');
  }
});

test('the other views have URLs too', () => {
  for (const address of [
    '/files',
    '/shared',
    '/trash',
    '/trash/35',
    '/account',
    '/join',
    '/reset',
    '/confirm',
    '/item/12',
    '/s/token',
    '/recent',
    '/administration/people',
    '/administration/people/carol%40example.org',
    '/inbox',
  ]) {
    expect(addressOf(viewOf(address))).toBe(address);
  }
  expect(viewOf('/')).toEqual({ view: 'folder', place: { path: '/' } });
  for (const address of ['/%ff', '/s', '/else', '/look', '/item', '/past/x/files', '/administration/else'])
    expect(viewOf(address)).toEqual({ view: 'nothing' });
});

test('an id beside a path names the item, except through a link', () => {
  const view = viewOf('/look/files/a.txt', '?id=12');
  expect(view).toEqual({ view: 'item', id: '12', guess: { view: 'preview', place: { path: '/a.txt' } } });
  expect(addressOf(view)).toBe('/look/files/a.txt?id=12');
  expect(viewOf('/s/token', '?id=12')).toEqual(viewOf('/s/token'));
});

test('a search keeps its words, filters and folder in the URL', () => {
  const terms = { ...NO_TERMS, q: 'a&b #ü', kind: 'pdf', scope: 'folder' } as const;
  const view = { view: 'search', folder: { ns: '7', path: '/a?b' }, terms } as const;
  const { pathname, search } = new URL(addressOf(view), 'http://localhost');
  expect(viewOf(pathname, search)).toEqual(view);
  expect(addressOf(viewOf('/search', '?kind=nonsense&other=1'))).toBe('/search');
});
