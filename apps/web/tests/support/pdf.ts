import { createHash } from 'node:crypto';

/** Builds a PDF with one line per page, optionally password-protected. */
export function pdf(lines: readonly string[], password?: string): Buffer {
  const encryption = password === undefined ? undefined : encryptionOf(password);
  const objects: (string | Buffer)[] = [
    '<</Type/Catalog/Pages 2 0 R/Lang(en)>>',
    `<</Type/Pages/Count ${lines.length}/Kids[${lines.map((_, at) => `${5 + at * 2} 0 R`).join(' ')}]>>`,
    '<</Type/Font/Subtype/Type1/BaseFont/Helvetica/Encoding/WinAnsiEncoding>>',
    // This font uses a character map that is not embedded.
    '<</Type/Font/Subtype/Type0/BaseFont/HeiseiMin-W3/Encoding/UniJIS-UCS2-H/DescendantFonts[<</Type/Font' +
      '/Subtype/CIDFontType0/BaseFont/HeiseiMin-W3/CIDSystemInfo<</Registry(Adobe)/Ordering(Japan1)/Supplement 2>>' +
      '/FontDescriptor<</Type/FontDescriptor/FontName/HeiseiMin-W3/Flags 4/FontBBox[0 -200 1000 900]/ItalicAngle 0' +
      '/Ascent 800/Descent -200/CapHeight 700/StemV 80>>>>]>>',
  ];
  lines.forEach((line, at) => {
    const number = 6 + at * 2;
    const resources = '<</Font<</A 3 0 R/B 4 0 R>>>>';
    objects.push(
      `<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]/Resources ${resources}/Contents ${number} 0 R>>`,
    );
    const drawn = Buffer.from(
      `BT /A 30 Tf 70 740 Td (${line}) Tj ET BT /B 20 Tf 70 690 Td <65E5672C> Tj ET ` +
        `0.52 0.77 0.69 rg 70 420 455 230 re f 0.04 0.42 0.32 rg 70 380 300 8 re f 70 360 380 8 re f 70 340 240 8 re f`,
    );
    const bytes = encryption ? encryption.cipher(number, drawn) : drawn;
    objects.push(
      Buffer.concat([Buffer.from(`<</Length ${bytes.length}>>stream\n`), bytes, Buffer.from('\nendstream')]),
    );
  });
  if (encryption) objects.push(encryption.description);
  return write(objects, encryption && `/Encrypt ${objects.length} 0 R/ID[<00><00>]`);
}

function write(objects: readonly (string | Buffer)[], more = ''): Buffer {
  let file = Buffer.from('%PDF-1.4\n');
  const offsets = objects.map((object, at) => {
    const offset = file.length;
    file = Buffer.concat([
      file,
      Buffer.from(`${at + 1} 0 obj\n`),
      Buffer.from(object),
      Buffer.from('\nendobj\n'),
    ]);
    return `${String(offset).padStart(10, '0')} 00000 n \n`;
  });
  const count = objects.length + 1;
  const end = `xref\n0 ${count}\n0000000000 65535 f \n${offsets.join('')}trailer<</Size ${count}/Root 1 0 R${more}>>\n`;
  return Buffer.concat([file, Buffer.from(`${end}startxref\n${file.length}\n%%EOF\n`)]);
}

const PADDING = Buffer.from('28bf4e5e4e758a4164004e56fffa01082e2e00b6d0683e802f0ca9fe6453697a', 'hex');

/** The oldest PDF encryption scheme, which takes the least code. */
function encryptionOf(password: string) {
  const padded = Buffer.concat([Buffer.from(password), PADDING]).subarray(0, 32);
  const md5 = (...parts: Buffer[]) => createHash('md5').update(Buffer.concat(parts)).digest();
  const owner = rc4(md5(padded).subarray(0, 5), padded);
  const key = md5(padded, owner, Buffer.from([0xfc, 0xff, 0xff, 0xff]), Buffer.from([0])).subarray(0, 5);
  const user = rc4(key, PADDING).toString('hex');
  return {
    description: `<</Filter/Standard/V 1/R 2/P -4/O<${owner.toString('hex')}>/U<${user}>>>`,
    cipher: (object: number, bytes: Buffer) =>
      rc4(md5(key, Buffer.from([object, 0, 0, 0, 0])).subarray(0, 10), bytes),
  };
}

function rc4(key: Buffer, bytes: Buffer): Buffer {
  const state = Array.from({ length: 256 }, (_, at) => at);
  const get = (at: number) => state[at % 256] ?? 0;
  const swap = (a: number, b: number) => {
    [state[a], state[b]] = [get(b), get(a)];
  };
  for (let at = 0, other = 0; at < 256; at++) {
    other = (other + get(at) + (key[at % key.length] ?? 0)) % 256;
    swap(at, other);
  }
  let [one, other] = [0, 0];
  return Buffer.from(
    bytes.map((byte) => {
      one = (one + 1) % 256;
      other = (other + get(one)) % 256;
      swap(one, other);
      return byte ^ get(get(one) + get(other));
    }),
  );
}
