import { expect, test } from 'vitest';
import { viewerOf } from './kind';

test('a file is shown according to its type', () => {
  const viewer = (name: string, media_type: string, size = 100) => viewerOf({ name, media_type, size });
  expect(viewer('a.svg', 'image/svg+xml')).toBe('picture');
  expect(viewer('IMG_1.CR3', '', 3e7)).toBe('picture');
  expect(viewer('a.ts', 'video/vnd.dlna.mpeg-tts')).toBe('text');
  expect(viewer('a.csv', 'application/vnd.ms-excel')).toBe('table');
  expect(viewer('README.MD', '')).toBe('markdown');
  expect(viewer('a.json', 'application/json')).toBe('text');
  expect(viewer('a.docx', 'application/vnd.openxmlformats-officedocument.wordprocessingml.document')).toBe(
    'office',
  );
  expect(viewer('a.xlsx', 'application/vnd.ms-excel')).toBe('office');
  expect(viewer('LICENSE', '')).toBe('text');
  expect(viewer('disk', '', 1e9)).toBe('other');
});
