import { expect, test } from 'vitest';
import { compare } from './compare';

const SIZE = 4;

/**
 * Strings stand in for bytes and their hashes. Old chunks have four letters, and sent data is in brackets.
 */
async function check(old: string, text: string, want: string, start = 0) {
  const hashes = old.match(/.{1,4}/g) ?? [];
  const pieces = hashes.map((hash) => ({ hash, size: hash.length }));
  const hashOf = (first: number, last: number) => Promise.resolve(text.slice(first, last));
  let [rendered, end] = ['', start];
  for await (const part of compare(pieces, text.length, start, hashOf)) {
    expect(part.start).toBe(end);
    end = part.end;
    const bytes = text.slice(part.start, part.end);
    if (part.old !== undefined) expect(old.slice(part.old, part.old + bytes.length)).toBe(bytes);
    rendered += part.old === undefined ? `[${bytes}]` : bytes;
  }
  expect(end).toBe(text.length);
  expect(rendered.replaceAll('][', '')).toBe(want);
}

test('only new data is sent', async () => {
  const old = 'abcdefghijklmnopqr';
  expect(old.length % SIZE).toBe(2);
  await check(old, old, old);
  await check(old, 'abcdeFghijklmnopqr', 'abcd[eFgh]ijklmnopqr');
  await check(old, 'abcdefghijklmnopqrstu', 'abcdefghijklmnopqr[stu]');
  await check(old, '123abcdefghijklmnopqr', '[123]abcdefghijklmnopqr');
  await check(old, 'abcdef123ghijklmnopqr', 'abcd[ef123gh]ijklmnopqr');
  await check(old, 'abcdeijklmnopqr', 'abcd[e]ijklmnopqr');
  await check(old, 'defghijklmnopqr', '[d]efghijklmnopqr');
  await check(old, 'abcdef', 'abcd[ef]');
  await check(old, 'ABCDEFGHIJKLMNOPQRSTUVW', '[ABCDEFGHIJKLMNOPQRSTUVW]');
  await check('', 'abc', '[abc]');
});

test('data sent earlier is not read again', async () => {
  await check('abcdefghijklmnopqr', 'abcdefghijklmnopqr', '[fgh]ijklmnopqr', 5);
});
