import react from '@vitejs/plugin-react';
import { defineConfig } from 'vitest/config';
import { START_CHUNKS } from './build/chunks.ts';
import { classic } from './build/classic.ts';
import { embed } from './build/embed.ts';
import { preload } from './build/preload.ts';

// Where `npm run dev` finds the API: a cluster started by `cloudsync up`.
const api = process.env['CLOUDSYNC_WEB_URL'] ?? 'http://127.0.0.1:7490';

export default defineConfig({
  plugins: [react(), classic(), preload(), embed()],
  // The app may be served below any path.
  base: './',
  // The default build of pdf.js needs the very latest browsers.
  resolve: { alias: [{ find: /^pdfjs-dist$/, replacement: 'pdfjs-dist/legacy/build/pdf.mjs' }] },
  build: {
    outDir: process.env['CLOUDSYNC_WEB_OUT'] ?? 'dist/app',
    emptyOutDir: true,
    target: 'es2024',
    // The Content-Security-Policy forbids inline scripts and assets.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    license: { fileName: 'licences.txt' },
    rolldownOptions: { output: { codeSplitting: { groups: START_CHUNKS } } },
    chunkSizeWarningLimit: 650,
    reportCompressedSize: false,
  },
  worker: {
    rolldownOptions: {
      // A service worker's scope is its own directory, so emit it at the root.
      output: { entryFileNames: ({ name }) => (name === 'worker' ? 'worker.js' : 'assets/[name]-[hash].js') },
    },
  },
  server: { proxy: { '/api': { target: api, ws: true } } },
  test: {
    // The time limits only end a test that hangs.
    testTimeout: 180_000,
    hookTimeout: 180_000,
    expect: { poll: { timeout: 30_000 } },
    // tools/suite reads each test's result from the output.
    reporters: process.env['CLOUDSYNC_WEB_JSON'] ? ['verbose', ['json', { stdout: true }]] : ['default'],
    projects: process.env['CLOUDSYNC_WEB_BENCH']
      ? [{ extends: true, test: { name: 'bench', include: ['bench/*.test.ts'] } }]
      : [
          { extends: true, test: { name: 'units', include: ['src/**/*.test.ts'] } },
          {
            extends: true,
            // The setup starts a node, and runs only if one of these files does.
            test: {
              name: 'pages',
              include: ['{tests,smoke}/*.test.ts'],
              globalSetup: 'tests/support/global-setup.ts',
            },
          },
        ],
  },
});
