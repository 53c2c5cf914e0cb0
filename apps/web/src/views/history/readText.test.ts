import { expect, test } from 'vitest';
import { readText } from './readText';

const bytes = (...list: number[]) => new Uint8Array(list).buffer;

test('text is read as written, and binary data is not mistaken for text', () => {
  expect(readText(new TextEncoder().encode('Grüße 👋').buffer)).toBe('Grüße 👋');
  expect(readText(bytes(0x47, 0x72, 0xfc, 0xdf, 0x65))).toBe('Grüße');
  expect(readText(bytes(0xff, 0xfe, 0x47, 0, 0xfc, 0))).toBe('Gü');
  expect(readText(bytes(0x89, 0x50, 0, 1))).toBeUndefined();
  expect(readText(bytes())).toBe('');
});
