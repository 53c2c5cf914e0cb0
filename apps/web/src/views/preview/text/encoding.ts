/** A file's text encoding, remembered so that saving preserves it. */
export interface TextFormat {
  encoding: 'utf-8' | 'utf-16le' | 'utf-16be' | 'windows-1252';
  hasBom: boolean;
}

export interface Decoded {
  text: string;
  format: TextFormat;
}

const BOMS: [TextFormat['encoding'], number[]][] = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
];
/** Number of bytes sampled to detect the encoding. */
const SAMPLE_SIZE = 4096;

/** Decodes text in the common encodings; `undefined` for binary data. */
export function decode(bytes: Uint8Array): Decoded | undefined {
  const marked = BOMS.find(([, mark]) => mark.every((byte, at) => bytes[at] === byte));
  if (marked !== undefined) return read(bytes, { encoding: marked[0], hasBom: true });
  const zeros = [0, 0];
  bytes.subarray(0, SAMPLE_SIZE).forEach((byte, at) => {
    if (byte === 0) zeros[at % 2] = (zeros[at % 2] ?? 0) + 1;
  });
  const [even = 0, odd = 0] = zeros;
  if (even + odd === 0) {
    const format = { encoding: 'utf-8', hasBom: false } as const;
    return read(bytes, format) ?? read(bytes, { ...format, encoding: 'windows-1252' });
  }
  // In UTF-16, most characters of most languages have a zero byte, always in the same position.
  const isUtf16 = Math.max(even, odd) > Math.min(bytes.length, SAMPLE_SIZE) / 4 && Math.min(even, odd) === 0;
  return isUtf16 ? read(bytes, { encoding: odd > 0 ? 'utf-16le' : 'utf-16be', hasBom: false }) : undefined;
}

function read(bytes: Uint8Array, format: TextFormat): Decoded | undefined {
  try {
    return { text: new TextDecoder(format.encoding, { fatal: true }).decode(bytes), format };
  } catch {
    return undefined;
  }
}

/** Encodes text; `undefined` if the encoding cannot represent a character. */
export function encode(text: string, { encoding, hasBom }: TextFormat): Uint8Array<ArrayBuffer> | undefined {
  const body = encodeBody(text, encoding);
  const mark = (hasBom && BOMS.find(([marked]) => marked === encoding)?.[1]) || [];
  if (body === undefined || mark.length === 0) return body;
  const bytes = new Uint8Array(mark.length + body.length);
  bytes.set(mark);
  bytes.set(body, mark.length);
  return bytes;
}

function encodeBody(text: string, encoding: TextFormat['encoding']): Uint8Array<ArrayBuffer> | undefined {
  if (encoding === 'utf-8') return new TextEncoder().encode(text);
  if (encoding === 'windows-1252') return encodeLatin(text);
  const bytes = new Uint8Array(text.length * 2);
  const view = new DataView(bytes.buffer);
  for (let at = 0; at < text.length; at++) {
    view.setUint16(at * 2, text.charCodeAt(at), encoding === 'utf-16le');
  }
  return bytes;
}

function encodeLatin(text: string): Uint8Array<ArrayBuffer> | undefined {
  const all = new TextDecoder('windows-1252').decode(Uint8Array.from({ length: 256 }, (_, byte) => byte));
  const codes = new Map(Array.from(all, (letter, byte) => [letter, byte]));
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const byte = codes.get(text[at] ?? '');
    if (byte === undefined) return undefined;
    bytes[at] = byte;
  }
  return bytes;
}
