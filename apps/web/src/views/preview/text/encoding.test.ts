import { expect, test } from 'vitest';
import { decode, encode } from './encoding';
import { joinLike, linesOf } from './lines';

const TEXTS = ['', 'plain', 'Grüße, 10 €', 'שלום 👩‍👩‍👧', 'a\r\nb\n'];

test('text round-trips in its original encoding', () => {
  for (const text of TEXTS) {
    for (const encoding of ['utf-8', 'utf-16le', 'utf-16be'] as const) {
      const format = { encoding, hasBom: true };
      expect(decode(encode(text, format) ?? new Uint8Array())).toEqual({ text, format });
    }
    const format = { encoding: 'utf-8', hasBom: false } as const;
    expect(decode(encode(text, format) ?? new Uint8Array())).toEqual({ text, format });
  }
  const old = { encoding: 'windows-1252', hasBom: false } as const;
  expect(decode(Uint8Array.of(0x47, 0x72, 0xfc, 0xdf, 0x65))).toEqual({ text: 'Grüße', format: old });
  expect(encode('Grüße', old)).toEqual(Uint8Array.of(0x47, 0x72, 0xfc, 0xdf, 0x65));
  expect(encode('→', old)).toBeUndefined();
  const wide = { encoding: 'utf-16le', hasBom: false } as const;
  expect(decode(encode('without a mark', wide) ?? new Uint8Array())?.format).toEqual(wide);
});

test('binary data is not shown as text', () => {
  expect(decode(Uint8Array.of(0x7f, 0x45, 0x4c, 0x46, 0, 0, 0, 1, 2, 3))).toBeUndefined();
});

test('line endings are preserved', () => {
  const change = (text: string, by: (lines: string[]) => string[]) => joinLike(text, by(linesOf(text)));
  for (const text of ['', 'a', 'a\n', 'a\r\nb\r\n', 'a\rb', 'a\r\nb\nc\r\nd\re']) {
    expect(change(text, (lines) => lines)).toBe(text);
  }
  expect(change('a\r\nb\r\n', (lines) => ['new', ...lines])).toBe('new\r\na\r\nb\r\n');
  expect(change('a\nb\r\nc\nd\r\ne\n', ([a = '', , ...rest]) => [a, 'x', 'y', ...rest])).toBe(
    'a\nx\ny\nc\nd\r\ne\n',
  );
});
