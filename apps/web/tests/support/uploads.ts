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

/** How many files of unfinished uploads the browser has stored. */
export function storedFileCount(page: Page): Promise<number> {
  return page.evaluate(async () => {
    const resultOf = <T>(request: IDBRequest<T>) =>
      new Promise<T>((done) => (request.onsuccess = () => done(request.result)));
    if (!(await indexedDB.databases()).some(({ name }) => name === 'cloudsync.uploads')) return 0;
    const database = await resultOf(indexedDB.open('cloudsync.uploads'));
    return resultOf(database.transaction('files').objectStore('files').count());
  });
}
