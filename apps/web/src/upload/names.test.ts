import { expect, test } from 'vitest';
import { signedName } from './names';

test.each([
  [' Carol  Díaz ', 'a.pdf', 'Carol Díaz - a.pdf'],
  ['../R/D:\u202e 2', 'a.pdf', 'R D 2 - a.pdf'],
  ['/', 'a.pdf', 'a.pdf'],
  ['山田太郎', 'x'.repeat(235), `山田 - ${'x'.repeat(235)}`],
  ['Carol', 'x'.repeat(255), 'x'.repeat(255)],
])('%j signs a name', (sender, name, signed) => {
  expect(signedName(sender, name)).toBe(signed);
});
