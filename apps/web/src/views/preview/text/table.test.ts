import { expect, test } from 'vitest';
import { readTable } from './table';

test('tables are read as spreadsheets write them', () => {
  const expected = [
    ['Name', 'Price'],
    ['Tea, green', '3,50'],
  ];
  expect(readTable('Name,Price\n"Tea, green","3,50"\n')).toEqual(expected);
  expect(readTable('Name;Price\r\nTea, green;3,50\r\n')).toEqual(expected);
  expect(readTable('Name\tPrice\rTea, green\t3,50')).toEqual(expected);
  expect(readTable('Name|Price\n\n\nTea, green|3,50\n\n')).toEqual(expected);
});

test('quoted cells can contain anything', () => {
  expect(readTable('a,b\n"two\nlines","say ""hi"""\n')).toEqual([
    ['a', 'b'],
    ['two\nlines', 'say "hi"'],
  ]);
  expect(readTable('a,b\n"open,2\n')).toEqual([
    ['a', 'b'],
    ['"open', '2'],
  ]);
});

test('cells may be empty and rows may be short', () => {
  expect(readTable('a,b,c\n1,,\n,2\n,,\n')).toEqual([
    ['a', 'b', 'c'],
    ['1', '', ''],
    ['', '2'],
    ['', '', ''],
  ]);
  expect(readTable('a,b,')).toEqual([['a', 'b', '']]);
  expect(readTable('')).toEqual([]);
});
