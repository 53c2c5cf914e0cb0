/** How much to send in one request, so that uploads pass proxies that limit its size. */
import { toProblem } from '../api/problem';
import type { Sending } from './queue';

/** Every proxy takes this much, so a refusal of less has another cause. */
const SIZE_MIN = 64 * 1024;
/** How much a file's own limit recovers with each request that arrives. */
const GROWTH = 1.25;

/** For all files of this page. At first, less than the 100 MB that hosted proxies commonly take. */
let sizeMax = 64 * 1024 * 1024;

export function requestSizeMax(files: readonly Sending[]): number {
  return Math.min(sizeMax, ...files.map(({ begun }) => begun.sizeMax ?? Infinity));
}

/** Lowers the limit after a request of this size has failed. Returns whether to try again at once. */
export function shrinkAfter(error: unknown, size: number, files: readonly Sending[]): boolean {
  if (size <= SIZE_MIN) return false;
  const { status, code } = toProblem(error);
  const half = Math.max(SIZE_MIN, Math.floor(size / 2));
  // A broken connection is all that a browser sees of some refusals.
  if (code === 'offline') for (const { begun } of files) begun.sizeMax = half;
  // The server's own refusals have a code, and concern the file.
  if (status !== 413 || code === 'too_large') return false;
  sizeMax = Math.min(sizeMax, half);
  return true;
}

export function growAfterSuccess({ begun }: Sending) {
  if (begun.sizeMax !== undefined) begun.sizeMax = Math.min(sizeMax, Math.floor(begun.sizeMax * GROWTH));
}
