import { expect, test } from 'vitest';
import { formatSize, formatTime, quoted } from './text';

test('sizes are short', () => {
  const cases: [number, string][] = [
    [0, '0 B'],
    [999, '999 B'],
    [1000, '1 kB'],
    [1234, '1.2 kB'],
    [99_960, '100 kB'],
    [999_600, '1 MB'],
    [5e9, '5 GB'],
    [2e18, '2000 PB'],
  ];
  for (const [bytes, want] of cases) expect(formatSize(bytes)).toBe(want);
});

test('times show only as much detail as needed', () => {
  const now = new Date(2026, 5, 15, 12, 0);
  expect(formatTime(new Date(2026, 5, 15, 9, 5).getTime(), now)).toMatch(/09:05/);
  expect(formatTime(new Date(2026, 2, 3).getTime(), now)).not.toContain('2026');
  expect(formatTime(new Date(2024, 2, 3).getTime(), now)).toContain('2024');
});

test('a name cannot alter the sentence around it', () => {
  expect(quoted('gpj.\u202eexe')).toBe('“gpj.exe”');
});
