import { expect, test } from 'vitest';
import { sourceOf, type Facts } from './source';

const USUAL: Facts = {
  quality: 'auto',
  isConvertible: true,
  isPlayable: true,
  isLinkScarce: false,
  bitRate: 8_000_000,
  isImpatient: false,
};

test.each<[Partial<Facts>, string]>([
  [{}, 'original'],
  [{ isPlayable: false, quality: 'original' }, 'converted'],
  [{ isLinkScarce: true }, 'converted'],
  [{ isLinkScarce: true, bitRate: 500_000 }, 'original'],
  [{ isLinkScarce: true, quality: 'original' }, 'original'],
  [{ quality: 360 }, 'converted'],
  [{ isConvertible: false, isPlayable: false }, 'original'],
  [{ isConvertible: undefined }, 'none'],
  [{ isConvertible: undefined, isImpatient: true }, 'original'],
])('%o plays the %s', (facts, source) => {
  expect(sourceOf({ ...USUAL, ...facts })).toBe(source);
});
