import type { Piece } from '../api/schema';

/** A byte range and its offset in the previous version, if any. Unmatched ranges are uploaded. */
export interface Part {
  start: number;
  end: number;
  old?: number;
}

/** Give up if nothing has matched within this many bytes. */
const PROBE_SIZE = 64 * 1024 * 1024;

/**
 * Compares a file with its previous version, and yields all its ranges from `start` on, in order.
 *
 * Each old chunk is tried at its old offset and at that offset shifted by an insertion or deletion. This
 * covers typical edits to large files without reimplementing the server's chunker.
 */
export async function* compare(
  pieces: readonly Piece[],
  size: number,
  start: number,
  hashOf: (start: number, end: number) => Promise<string>,
): AsyncGenerator<Part> {
  const moved = size - pieces.reduce((sum, piece) => sum + piece.size, 0);
  const shifts = moved === 0 ? [0] : [0, moved];
  let [emitted, old, hasMatch] = [start, 0, false];
  for (const piece of pieces) {
    for (const shift of shifts) {
      const [first, last] = [old + shift, old + shift + piece.size];
      if (first < emitted || last > size || (await hashOf(first, last)) !== piece.hash) continue;
      if (first > emitted) yield { start: emitted, end: first };
      yield { start: first, end: last, old };
      emitted = last;
      hasMatch = true;
      // The next chunk has probably moved by the same amount.
      if (shift !== shifts[0]) shifts.reverse();
      break;
    }
    old += piece.size;
    if (!hasMatch && old >= PROBE_SIZE) break;
    // No later chunk can match before this offset.
    const passed = Math.min(size, old + Math.min(0, moved));
    if (passed > emitted) {
      yield { start: emitted, end: passed };
      emitted = passed;
    }
  }
  if (emitted < size) yield { start: emitted, end: size };
}
