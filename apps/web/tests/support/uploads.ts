import type { Page } from 'playwright-core';

/** Returns a function that gives the bytes which the server has accepted of the page's resumable uploads. */
export function countUploaded(page: Page): () => number {
  let size = 0;
  page.on('response', (response) => {
    const request = response.request();
    if (request.method() !== 'PATCH' || !response.ok()) return;
    size += Number(response.headers()['upload-offset']) - Number(request.headers()['upload-offset']);
  });
  return () => size;
}
