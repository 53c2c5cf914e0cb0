import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { crc32, deflateSync } from 'node:zlib';

/** A picture of a sunset, more or less. */
export function png(width: number, height: number, hue = 0): Buffer {
  const rows = Buffer.alloc((width * 3 + 1) * height);
  for (let y = 0; y < height; y++) {
    for (let x = 0; x < width; x++) {
      const at = y * (width * 3 + 1) + 1 + x * 3;
      const [down, across] = [y / height, x / width];
      const sun = Math.hypot(across - 0.62, (down - 0.48) * (height / width)) < 0.09 ? 1 : 0;
      const isSea = down > 0.62 ? 0.45 : 1;
      rows[at] = Math.min(255, (70 + 170 * down + 60 * sun) * isSea + hue);
      rows[at + 1] = Math.min(255, (80 + 70 * down + 120 * sun) * isSea + 20 * across);
      rows[at + 2] = Math.min(255, (130 - 40 * down + 40 * sun) * isSea + 30);
    }
  }
  const head = Buffer.alloc(13);
  head.writeUInt32BE(width, 0);
  head.writeUInt32BE(height, 4);
  head.set([8, 2, 0, 0, 0], 8);
  const start = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]);
  return Buffer.concat([
    start,
    chunk('IHDR', head),
    chunk('IDAT', deflateSync(rows)),
    chunk('IEND', Buffer.alloc(0)),
  ]);
}

/** A TIFF structure up to the 20 bytes of its only value, `DateTimeOriginal`. */
const EXIF_START = '49492a0008000000010069870400010000001a00000000000000010003900200140000002c00000000000000';

/** Gives a PNG the date on which it was taken, and optionally bytes that decoders skip. */
export function dated(picture: Buffer, taken: Date, padding: Buffer = Buffer.alloc(0)): Buffer {
  const text = taken.toISOString().slice(0, 19).replaceAll('-', ':').replace('T', ' ');
  const exif = chunk('eXIf', Buffer.concat([Buffer.from(EXIF_START, 'hex'), Buffer.from(`${text}\0`)]));
  return Buffer.concat([picture.subarray(0, 33), exif, chunk('paDd', padding), picture.subarray(33)]);
}

function chunk(name: string, data: Buffer): Buffer {
  const body = Buffer.concat([Buffer.from(name), data]);
  const [size, sum] = [Buffer.alloc(4), Buffer.alloc(4)];
  size.writeUInt32BE(data.length);
  sum.writeUInt32BE(crc32(body));
  return Buffer.concat([size, body, sum]);
}

const OFFICE_BODIES = {
  docx: ['text', '<text:p>WORDS</text:p>'],
  xlsx: [
    'spreadsheet',
    '<table:table><table:table-row><table:table-cell><text:p>WORDS</text:p></table:table-cell></table:table-row></table:table>',
  ],
  pptx: [
    'presentation',
    '<draw:page><draw:frame svg:width="20cm" svg:height="3cm"><draw:text-box><text:p>WORDS</text:p></draw:text-box></draw:frame></draw:page>',
  ],
} as const;

/** An Office file with these words, made in `directory` by LibreOffice. */
export function office(extension: keyof typeof OFFICE_BODIES, words: string, directory: string): Buffer {
  const [kind, body] = OFFICE_BODIES[extension];
  const names = { office: 'office', text: 'text', table: 'table', draw: 'drawing', svg: 'svg-compatible' };
  const namespaces = Object.entries(names).map(
    ([prefix, name]) => `xmlns:${prefix}="urn:oasis:names:tc:opendocument:xmlns:${name}:1.0"`,
  );
  const source = `sample.fod${kind[0]}`;
  writeFileSync(
    join(directory, source),
    `<?xml version="1.0"?><office:document ${namespaces.join(' ')} office:mimetype="application/vnd.oasis.opendocument.${kind}">
    <office:body><office:${kind}>${body.replace('WORDS', words)}</office:${kind}></office:body></office:document>`,
  );
  const options = [
    `-env:UserInstallation=file://${directory}/profile`,
    '--headless',
    '--convert-to',
    extension,
  ];
  execFileSync('soffice', [...options, source], { cwd: directory, stdio: 'pipe' });
  return readFileSync(join(directory, `sample.${extension}`));
}

/** The same picture as HEIC, made in `directory` by `heif-enc`. */
export function heic(width: number, height: number, directory: string): Buffer {
  writeFileSync(join(directory, 'sample.png'), png(width, height));
  execFileSync('heif-enc', ['-o', 'sample.heic', 'sample.png'], { cwd: directory, stdio: 'pipe' });
  return readFileSync(join(directory, 'sample.heic'));
}

/** An audio clip of the given length. */
export function wav(seconds: number): Buffer {
  const rate = 8000;
  const samples = Buffer.from(
    Uint8Array.from(
      { length: rate * seconds },
      (_, at) => 128 + 40 * Math.sin((at * 440 * 2 * Math.PI) / rate),
    ),
  );
  const head = Buffer.alloc(44);
  head.write('RIFF', 0);
  head.writeUInt32LE(36 + samples.length, 4);
  head.write('WAVEfmt ', 8);
  head.writeUInt32LE(16, 16);
  head.writeUInt16LE(1, 20);
  head.writeUInt16LE(1, 22);
  head.writeUInt32LE(rate, 24);
  head.writeUInt32LE(rate, 28);
  head.writeUInt16LE(1, 32);
  head.writeUInt16LE(8, 34);
  head.write('data', 36);
  head.writeUInt32LE(samples.length, 40);
  return Buffer.concat([head, samples]);
}

/** A two-second video, made by `ffmpeg`. */
export function webm(): Buffer {
  const input = ['-f', 'lavfi', '-i', 'testsrc=duration=2:size=320x180:rate=5'];
  return execFileSync('ffmpeg', [...input, '-c:v', 'libvpx', '-f', 'webm', '-'], { stdio: 'pipe' });
}

/** Nine seconds with sound, in Matroska. */
export function film(...options: string[]): Buffer {
  const sources = ['testsrc2=320x180:25:9', 'sine=d=9'].flatMap((source) => ['-f', 'lavfi', '-i', source]);
  const output = ['-g', '25', '-c:a', 'aac', '-f', 'matroska', '-'];
  return execFileSync('ffmpeg', [...sources, ...options, ...output], { stdio: 'pipe', maxBuffer: 1e8 });
}
