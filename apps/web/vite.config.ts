import react from '@vitejs/plugin-react';
import { defineConfig } from 'vitest/config';
import { embed } from './build/embed.ts';

// Where `npm run dev` finds the API: a cluster started by `cloudsync up`.
const api = process.env['CLOUDSYNC_WEB_URL'] ?? 'http://127.0.0.1:7490';

export default defineConfig({
  plugins: [react(), embed()],
  build: {
    outDir: process.env['CLOUDSYNC_WEB_OUT'] ?? 'dist/app',
    emptyOutDir: true,
    target: 'es2024',
    // The Content-Security-Policy forbids inline scripts and assets.
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    license: { fileName: 'licences.txt' },
    rolldownOptions: {
      input: { index: 'index.html', worker: 'src/offline/worker.ts' },
      // A service worker's scope is its own directory, so emit it at the root.
      output: { entryFileNames: ({ name }) => (name === 'worker' ? 'worker.js' : 'assets/[name]-[hash].js') },
    },
    reportCompressedSize: false,
  },
  server: { proxy: { '/api': { target: api, ws: true } } },
  test: {
    // Against a real cluster, run only the tests written for one.
    include: process.env['CLOUDSYNC_WEB_BENCH']
      ? ['bench/*.test.ts']
      : process.env['CLOUDSYNC_WEB_URL']
        ? ['smoke/*.test.ts']
        : ['{src,tests,smoke}/**/*.test.ts'],
    // Browsers on a busy machine occasionally time out; two failures mean a real bug.
    retry: 1,
    testTimeout: 60_000,
    hookTimeout: 60_000,
  },
});
