import { expect, test } from 'vitest';
import { mergeTrash, type Part } from './merge';

/** `rows` are paths with their times, as in `/a@3`. */
function part(ns: string, more: boolean, ...rows: string[]): Part {
  const removed = rows.map((row, removed) => {
    const [path = '', time] = row.split('@');
    return { removed, path, time: Number(time), kind: 'file' as const, size: 1, by: 'ann', received: false };
  });
  return { source: { tree: { ns, path: '/' } }, more, removed, kept_ms: null };
}

const paths = (...parts: Part[]) => mergeTrash(parts).map(({ path }) => path);

test('a row waits until no unread one can come before it', () => {
  const first = [part('1', true, '/a@9', '/b@5'), part('2', false, '/c@7', '/d@2')];
  expect(paths(...first)).toEqual(['/a', '/c', '/b']);
  expect(paths(...first, part('1', false, '/e@3'))).toEqual(['/a', '/c', '/b', '/e', '/d']);
});

test('a row in two trashes is shown once, but namesakes in one stay', () => {
  expect(paths(part('1', false, '/x/a@4', '/y/a@4'), part('2', false, '/a@4'))).toEqual(['/x/a', '/y/a']);
});
