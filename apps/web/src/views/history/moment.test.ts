import { beforeEach, expect, test, vi } from 'vitest';

beforeEach(() => {
  process.env['TZ'] = 'Europe/Berlin';
  vi.stubGlobal('localStorage', { getItem: () => 'en' });
  vi.stubGlobal('navigator', { languages: ['en-GB'] });
});

test('times are entered in local time, including on daylight saving days', async () => {
  const { fromField, toField } = await import('./moment');
  for (const text of ['2026-03-29T03:00', '2026-10-25T01:59', '2026-07-01T00:00', '2026-12-31T23:59']) {
    expect(toField(fromField(text) ?? 0)).toBe(text);
  }
  expect(fromField('')).toBeUndefined();
});

test('days are counted by the calendar, not as 24 hours', async () => {
  const { formatAgo, formatDay, quickMoments } = await import('./moment');
  const now = new Date('2026-03-30T12:00').getTime();
  const noon = new Date('2026-03-29T12:00').getTime();
  expect(formatDay(new Date('2026-03-29T00:10').getTime(), now)).toBe('Yesterday');
  expect(formatDay(new Date('2026-03-28T23:50').getTime(), now)).toContain('28 March');
  expect(quickMoments(now)[1]?.time).toBe(noon);
  expect(formatAgo(now + 5000, now)).toBe('this minute');
});
