import { expect, test } from 'vitest';
import { formatCode } from './code';
import { systemOf } from './system';

test.each([
  ['bcdf ghjk-lmnp ', 'BCDF-GHJK-LMNP'],
  ['BCDFGH', 'BCDF-GH'],
  ['../?', ''],
])('the code %j reads %j', (typed, shown) => {
  expect(formatCode(typed)).toBe(shown);
});

test.each([
  ['Mozilla/5.0 (Windows NT 10.0; Win64; x64)', 'windows'],
  ['Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7)', 'macos'],
  ['Mozilla/5.0 (X11; Linux x86_64)', 'linux'],
  ['Mozilla/5.0 (Linux; Android 14)', undefined],
  ['Mozilla/5.0 (iPhone; CPU iPhone OS 17_0 like Mac OS X)', undefined],
])('%s runs on %s', (userAgent, system) => {
  expect(systemOf(userAgent)).toBe(system);
});
