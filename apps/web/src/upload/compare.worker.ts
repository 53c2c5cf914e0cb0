import { blake3 } from '@noble/hashes/blake3.js';
import { bytesToHex } from '@noble/hashes/utils.js';
import type { Piece } from '../api/schema';
import { compare } from './compare';

/** A comparison request. It runs in a worker, since it takes a second per 80 MB. */
export interface CompareRequest {
  file: File;
  pieces: Piece[];
  start: number;
}

self.onmessage = ({ data }: MessageEvent<CompareRequest>) => {
  postParts(data).then(() => self.close(), reportError);
};

async function postParts({ file, pieces, start }: CompareRequest) {
  const hashOf = async (first: number, last: number) =>
    bytesToHex(blake3(new Uint8Array(await file.slice(first, last).arrayBuffer())));
  for await (const part of compare(pieces, file.size, start, hashOf)) self.postMessage(part);
}
