import { expect, test } from 'vitest';
import { FITTED, move, zoomAt } from './zoom';

const bounds = { picture: { width: 400, height: 200 }, viewport: { width: 400, height: 400 }, scaleMax: 8 };

test('the point under the pointer stays fixed', () => {
  const zoom = zoomAt(FITTED, 4, { x: 100, y: 0 }, bounds);
  expect(zoom).toEqual({ scale: 4, x: -300, y: 0 });
  expect(zoomAt(zoom, 1 / 4, { x: 100, y: 0 }, bounds)).toEqual(FITTED);
  expect(zoomAt(zoom, 100, { x: 0, y: 0 }, bounds).scale).toBe(8);
});

test('a picture cannot be dragged out of view', () => {
  expect(move(FITTED, 50, 50, bounds)).toEqual(FITTED);
  expect(move({ scale: 4, x: 0, y: 0 }, 1000, -1000, bounds)).toEqual({ scale: 4, x: 600, y: -200 });
});
