import { readFile } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import { extname, join } from 'node:path';

const DIST = join(import.meta.dirname, '../../dist/app');
const TYPES: Record<string, string> = {
  '.css': 'text/css',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript',
  '.mjs': 'text/javascript',
  '.png': 'image/png',
  '.svg': 'image/svg+xml',
  '.webmanifest': 'application/manifest+json',
  '.woff2': 'font/woff2',
};

const ROOT_FILES = ['/app.webmanifest', '/favicon.svg', '/icon-512.png', '/licences.txt', '/worker.js'];

/** Serves the built application with the production Content-Security-Policy. */
export async function servePage(path: string, response: ServerResponse) {
  const isAsset = path.startsWith('/assets/') || ROOT_FILES.includes(path);
  const file = isAsset ? path : '/index.html';
  const bytes = await readFile(join(DIST, file)).catch(() => undefined);
  response.writeHead(bytes === undefined ? 404 : 200, {
    'Content-Type': TYPES[extname(file)] ?? 'text/plain',
    'Content-Security-Policy':
      "default-src 'self'; img-src 'self' blob: data:; media-src 'self' blob:; object-src 'none'; " +
      "base-uri 'none'; form-action 'self'; frame-ancestors 'none'",
  });
  response.end(bytes ?? 'run tools/web.sh first');
}
