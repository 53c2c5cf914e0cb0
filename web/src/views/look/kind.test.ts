import { expect, test } from 'vitest';
import { lookOf } from './kind';

test('a file is shown according to its type', () => {
  const look = (name: string, media_type: string, size = 100) => lookOf({ name, media_type, size });
  expect(look('a.svg', 'image/svg+xml')).toBe('picture');
  expect(look('IMG_1.CR3', '', 3e7)).toBe('picture');
  expect(look('a.ts', 'video/vnd.dlna.mpeg-tts')).toBe('text');
  expect(look('a.csv', 'application/vnd.ms-excel')).toBe('table');
  expect(look('README.MD', '')).toBe('markdown');
  expect(look('a.json', 'application/json')).toBe('text');
  expect(look('a.docx', 'application/vnd.openxmlformats-officedocument.wordprocessingml.document')).toBe(
    'other',
  );
  expect(look('a.xlsx', 'application/vnd.ms-excel')).toBe('other');
  expect(look('LICENSE', '')).toBe('text');
  expect(look('disk', '', 1e9)).toBe('other');
});
