import type { Piece } from '../api/schema';

/** A byte range and its offset in the previous version, if any. Unmatched ranges are uploaded. */
export interface Part {
  start: number;
  end: number;
  old?: number;
}

/** Give up if nothing has matched within this many bytes. */
const LOOK_SIZE = 64 * 1024 * 1024;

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
  let [told, old, isAlike] = [start, 0, false];
  for (const piece of pieces) {
    for (const shift of shifts) {
      const [first, last] = [old + shift, old + shift + piece.size];
      if (first < told || last > size || (await hashOf(first, last)) !== piece.hash) continue;
      if (first > told) yield { start: told, end: first };
      yield { start: first, end: last, old };
      told = last;
      isAlike = true;
      // The next chunk has probably moved by the same amount.
      if (shift !== shifts[0]) shifts.reverse();
      break;
    }
    old += piece.size;
    if (!isAlike && old >= LOOK_SIZE) break;
    // No later chunk can match before this offset.
    const passed = Math.min(size, old + Math.min(0, moved));
    if (passed > told) {
      yield { start: told, end: passed };
      told = passed;
    }
  }
  if (told < size) yield { start: told, end: size };
}
