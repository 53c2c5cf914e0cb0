/** Cuts a file into the server's chunks (docs/internals/formats/cut-points.md), which identify its content. */
import { blake3 } from '@noble/hashes/blake3.js';
import { md5 } from '@noble/hashes/legacy.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Piece } from '../api/schema';

interface Rule {
  min: number;
  average: number;
  max: number;
  /** Masks, as their high and low 32 bits. */
  strict: readonly [number, number];
  relaxed: readonly [number, number];
}

const KIB = 1024;
const SMALL_FILES: Rule = {
  min: 64 * KIB,
  average: 256 * KIB,
  max: 1024 * KIB,
  strict: [0xd917, 0x47537000],
  relaxed: [0xd903, 0x03537000],
};
const LARGE_FILES: Rule = {
  min: 256 * KIB,
  average: 1024 * KIB,
  max: 4096 * KIB,
  strict: [0xd937, 0x67537000],
  relaxed: [0xd907, 0x07537000],
};
const LARGE_SIZE_MIN = 1024 ** 3;
const READ_SIZE = 16 * 1024 * KIB;

const GEAR = Array.from(
  { length: 256 },
  (_, byte) => new DataView(md5(new Uint8Array(64).fill(byte)).buffer),
);
const GEAR_HIGH = Uint32Array.from(GEAR, (gear) => gear.getUint32(0));
const GEAR_LOW = Uint32Array.from(GEAR, (gear) => gear.getUint32(4));

export async function piecesOf(file: Blob): Promise<Piece[]> {
  const rule = file.size < LARGE_SIZE_MIN ? SMALL_FILES : LARGE_FILES;
  const pieces: Piece[] = [];
  for (let offset = 0; offset < file.size;) {
    const isLast = offset + READ_SIZE >= file.size;
    let bytes = new Uint8Array(await file.slice(offset, offset + READ_SIZE).arrayBuffer());
    if (bytes.length === 0) throw new Error('the file has become shorter');
    do {
      const size = nextCut(bytes, rule);
      pieces.push({ hash: bytesToHex(blake3(bytes.subarray(0, size))), size });
      bytes = bytes.subarray(size);
      offset += size;
    } while (bytes.length >= (isLast ? 1 : rule.max));
  }
  return pieces;
}

function nextCut(bytes: Uint8Array, { min, average, max, strict, relaxed }: Rule): number {
  const size = Math.min(bytes.length, max);
  let [high, low] = [0, 0];
  for (let at = min; at < size - (size % 2); at++) {
    const byte = bytes[at] ?? 0;
    const sum = low * 2 + (GEAR_LOW[byte] ?? 0);
    high = ((high << 1) + (GEAR_HIGH[byte] ?? 0) + Math.floor(sum / 2 ** 32)) | 0;
    low = sum >>> 0;
    const mask = at < average ? strict : relaxed;
    if ((low & mask[1]) === 0 && (high & mask[0]) === 0) return at;
  }
  return size;
}
