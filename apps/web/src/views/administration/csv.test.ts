import { expect, test } from 'vitest';
import { csvOf } from './csv';

test('cells are exported as text, never as formulas', () => {
  const rows = [
    ['ann', 'two, or "three"', ''],
    ['=1+1', '+49 30', '-x'],
    ['@SUM(A1)', '\t=1', 'a=b\nc'],
  ];
  const lines = ['ann,"two, or ""three""",', "'=1+1,'+49 30,'-x", '\'@SUM(A1),\'\t=1,"a=b\nc"', ''];
  expect(csvOf(rows)).toBe(lines.join('\r\n'));
});
