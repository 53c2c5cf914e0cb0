import { createHash } from 'node:crypto';
import { appendFile, readdir, readFile, writeFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import type { Plugin } from 'vite';

/** Media types of the assets. An unlisted file type fails the build. */
const TYPES: Record<string, string> = {
  '.bcmap': 'application/octet-stream',
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.mjs': 'text/javascript; charset=utf-8',
  '.pfb': 'application/octet-stream',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
  '.webmanifest': 'application/manifest+json',
  '.woff2': 'font/woff2',
};
/** File types that are already compressed. */
const COMPRESSED = ['.bcmap', '.pfb', '.png', '.woff2'];

const FAST_COMPRESSION_SIZE_MIN = 200_000;

/** Precompresses text assets and writes the list that the `web-assets` crate includes. */
export function embed(): Plugin {
  let directory = '';
  return {
    name: 'embed',
    apply: 'build',
    configResolved(config) {
      directory = join(config.root, config.build.outDir);
    },
    // The page is served for URLs of any depth. The server puts the site's path before these.
    transformIndexHtml: { order: 'post', handler: (html) => html.replaceAll('="./', '="/') },
    async closeBundle() {
      await addLicences(join(directory, 'licences.txt'));
      const found = await readdir(directory, { recursive: true, withFileTypes: true });
      const files = found.filter((file) => file.isFile()).map((file) => join(file.parentPath, file.name));
      const lines = await Promise.all(files.sort().map((file) => describe(directory, file)));
      await writeFile(join(directory, 'files.rs'), `&[\n${lines.join('')}]\n`);
    },
  };
}

/** Licences of third-party files inside libraries, which the bundler does not detect. */
const LICENCES = [
  'cmaps/LICENSE',
  'standard_fonts/LICENSE_FOXIT',
  'standard_fonts/LICENSE_LIBERATION',
  'wasm/LICENSE_OPENJPEG',
];

async function addLicences(file: string) {
  const base = join(import.meta.dirname, '../node_modules/pdfjs-dist');
  const texts = await Promise.all(LICENCES.map((name) => readFile(join(base, name), 'utf8')));
  const parts = LICENCES.map((name, index) => `\n## pdfjs-dist/${name}\n\n${texts[index]?.trim() ?? ''}\n`);
  await appendFile(file, parts.join(''));
}

async function describe(directory: string, file: string): Promise<string> {
  const name = file.slice(directory.length + 1);
  const extension = extname(name);
  const type = TYPES[extension];
  if (type === undefined) throw new Error(`${name}: no media type is known for the extension '${extension}'`);
  const bytes = await readFile(file);
  const tag = createHash('sha256').update(bytes).digest('hex').slice(0, 16);
  const compressed = COMPRESSED.includes(extension) ? ['None', 'None'] : await compress(name, file, bytes);
  const values = `plain: include_bytes!("${name}"), brotli: ${compressed[0] ?? ''}, gzip: ${compressed[1] ?? ''}`;
  return `    front::AssetFile { path: "/${name}", media_type: "${type}", etag: "W/\\"${tag}\\"", ${values} },\n`;
}

async function compress(name: string, file: string, bytes: Buffer): Promise<string[]> {
  // For large files, the last few per cent of compression take seconds. Every first visit waits for `app`.
  const isFast = bytes.length > FAST_COMPRESSION_SIZE_MIN && !name.startsWith('assets/app-');
  const quality = isFast ? 9 : constants.BROTLI_MAX_QUALITY;
  const params = {
    [constants.BROTLI_PARAM_SIZE_HINT]: bytes.length,
    [constants.BROTLI_PARAM_QUALITY]: quality,
  };
  await writeFile(`${file}.br`, brotliCompressSync(bytes, { params }));
  await writeFile(`${file}.gz`, gzipSync(bytes, { level: 9 }));
  return ['br', 'gz'].map((ending) => `Some(include_bytes!("${name}.${ending}"))`);
}
