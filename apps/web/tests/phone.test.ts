import { randomBytes } from 'node:crypto';
import type { WebSocket } from 'playwright-core';
import { expect, test } from 'vitest';
import { expectAccessible, pageErrors, screenshot } from './support/browser';
import { openInstalled, PHONE, setHidden, touch } from './support/phone';
import { dated, png } from './support/samples';
import { browser, cluster, page, reopen, setUpStage } from './support/stage';

setUpStage(PHONE);

const row = (name: string) => page.getByRole('row', { name });
const chosen = () => page.getByRole('row', { selected: true }).count();

test('the bar has five items, whose labels fit in German too, and the last opens a sheet with the rest', async () => {
  await reopen({ ...PHONE, locale: 'de', viewport: { width: 320, height: 640 } });
  await openInstalled(page, (await cluster.addPerson('ann', { name: 'Ann Lee' })).api);
  await page.getByText('Dieser Ordner ist leer').waitFor();
  const items = page.locator('.sidebar').locator('a:visible, button:visible');
  await expect.poll(() => items.count()).toBe(5);
  expect(
    await items.evaluateAll(
      (all) =>
        all.filter((each) => each.scrollWidth > each.clientWidth || each.scrollHeight > each.clientHeight)
          .length,
    ),
  ).toBe(0);
  await items.last().tap();
  const box = await page.getByRole('menu').boundingBox();
  expect(box && [box.x, box.width, box.y + box.height]).toEqual([0, 320, 640]);
  await screenshot(page, 'sheet');
  await page.getByRole('menuitem', { name: 'Papierkorb' }).tap();
  await page.waitForURL('/trash');
});

test('a tap opens, a long press selects, and then taps select more', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/One', '/Two', '/Three');
  await openInstalled(page, api);
  await row('One').waitFor();
  await touch(page.getByRole('link', { name: 'One' }), [[[0, 0]]], () => page.getByRole('toolbar').waitFor());
  await page.getByRole('link', { name: 'Two' }).tap();
  await expect.poll(chosen).toBe(2);
  expect([new URL(page.url()).pathname, await page.getByRole('menu').count()]).toEqual(['/files', 0]);
  await screenshot(page, 'selection');
  await expectAccessible(page);
  for (const name of ['One', 'Two']) await row(name).tap();
  await expect.poll(chosen).toBe(0);

  await row('Two').getByRole('button', { name: 'More' }).tap();
  await page.getByRole('menu').waitFor();
  await screenshot(page, 'actions');
  await page.touchscreen.tap(200, 40);
  await page.getByRole('menu').waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Clear selection' }).first().tap();
  await row('Three').locator('.thumbnail, svg').first().tap();
  await page.waitForURL(/\/files\/Three/);
});

test('a notice leaves the actions of a sheet free', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/One', '/Two');
  await openInstalled(page, api);
  await row('One').getByRole('button', { name: 'More' }).tap();
  await page.getByRole('menuitem', { name: 'Delete' }).tap();
  await page.locator('.notice').waitFor();
  await row('Two').getByRole('button', { name: 'More' }).tap();
  const [sheet, notice] = [
    await page.getByRole('menu').boundingBox(),
    await page.locator('.notice').boundingBox(),
  ];
  expect((notice?.y ?? Infinity) + (notice?.height ?? 0)).toBeLessThan(sheet?.y ?? 0);
  await screenshot(page, 'sheet-notice');
});

test('a start shows the last files before the server answers, and none once the device is signed out', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Known');
  await openInstalled(page, api);
  await row('Known').waitFor();
  await home.mkdir('/Added');
  await row('Added').waitFor();
  await page.goto('about:blank');
  await home.mkdir('/Unseen');
  let release = () => {};
  const held = new Promise<void>((done) => (release = done));
  await page.context().route('**', (route) => held.then(() => route.continue()));
  await page.goto('/files', { waitUntil: 'commit' });
  await row('Added').waitFor();
  expect(await row('Unseen').count()).toBe(0);
  release();
  await row('Unseen').waitFor();

  await page.goto('about:blank');
  await api.send('DELETE', '/session');
  await page.goto('/files');
  await page.getByRole('button', { name: 'Sign in' }).waitFor();
  expect(await page.locator('.grid-row').count()).toBe(0);
  const cachedCount = () =>
    page.evaluate(
      async () =>
        (await (await caches.open('seen')).keys()).filter(({ url }) => !url.endsWith('/site')).length,
    );
  await expect.poll(cachedCount).toBe(0);
});

test('a start reuses the compiled code of the app', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Known');
  await openInstalled(page, api);
  await page.getByRole('row', { name: 'Known' }).waitFor();
  // Another process, which has nothing in its memory.
  const tab = await page.context().newPage();
  await browser.startTracing(tab, { categories: ['v8'] });
  await tab.goto('/files');
  await tab.getByRole('row', { name: 'Known' }).waitFor();
  const { traceEvents } = JSON.parse((await browser.stopTracing()).toString()) as {
    traceEvents: { name: string; args: { data?: { url?: string } } }[];
  };
  const compiled = traceEvents.filter(
    ({ name, args }) => name === 'v8.compile' && args.data?.url?.includes('/assets/app-'),
  );
  expect(compiled).toMatchObject([{ args: { data: { cacheKind: 'full', cacheRejected: false } } }]);
});

test('a hidden app holds no connection, also with a live document, and catches up when it returns', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/note.txt', 'first');
  const sockets: WebSocket[] = [];
  const openCount = () => sockets.filter((socket) => !socket.isClosed()).length;
  await api.lendTo(page);
  page.on('websocket', (socket) => sockets.push(socket));
  await page.goto('/look/files/note.txt');
  await page.getByText('first').click();
  await page.keyboard.press('End');
  await page.keyboard.type(' typed');
  expect(openCount()).toBe(2);
  await setHidden(page, true);
  await expect.poll(openCount).toBe(0);
  await expect.poll(() => home.text('/note.txt')).toBe('first typed');
  await home.write('/note.txt', 'first typed, and more');
  await setHidden(page, false);
  await page.getByText('first typed, and more').waitFor();
});

test('a large folder is loaded whole only on request', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/seed.txt', 'x');
  for (const part of 'abc')
    await home.copy('/seed.txt', ...Array.from({ length: 400 }, (_, at) => `/${part}${at}.txt`));
  await openInstalled(page, api);
  await page.getByText('100 of 1,201 items').waitFor();
  await screenshot(page, 'large folder');
  await page.getByRole('button', { name: 'Load all' }).tap();
  await page.getByText('1,201 files').waitFor();
});

test('the data saver loads a small rendering of the open picture and nothing else', async () => {
  const { api, home } = await cluster.addPerson('ann');
  for (const name of 'ab')
    await home.write(`/${name}.png`, dated(png(1600, 1200), new Date(), randomBytes(300_000)));
  await api.lendTo(page);
  await page.goto('/account');
  await page.getByRole('combobox', { name: 'Data saver' }).selectOption('Save data');
  const asked: string[] = [];
  page.on('request', (request) =>
    asked.push(...(/\/(content|thumbnail)\?path=%2F\w+/.exec(request.url())?.slice(0, 1) ?? [])),
  );
  await page.goto('/files');
  await page.getByRole('link', { name: 'a.png' }).tap();
  const picture = page.getByRole('img', { name: 'a.png' });
  await picture.waitFor();
  expect(await picture.evaluate((image: HTMLImageElement) => image.naturalWidth)).toBe(1024);
  expect(asked).toEqual(['/thumbnail?path=%2Fa']);
});

test('a page from before an upgrade reloads once when a part of it is gone', async () => {
  await reopen({ ...PHONE, serviceWorkers: 'block' });
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/a.png', png(60, 40));
  await api.lendTo(page);
  await page.route('**/assets/PreviewView-*.js', (route) => route.fulfill({ status: 404 }), { times: 1 });
  await page.goto('/files');
  await page.getByRole('link', { name: 'a.png' }).tap();
  await page.getByRole('img', { name: 'a.png' }).waitFor();
  expect(pageErrors.splice(0).filter((each) => !each.includes('dynamically imported'))).toEqual([]);
});

test('a tap in the trash selects, and restores nothing', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.write('/old.txt', 'gone');
  await home.remove('/old.txt');
  await api.lendTo(page);
  await page.goto('/trash');
  await page.getByRole('row', { name: 'old.txt' }).tap();
  await page.getByRole('row', { name: 'old.txt', selected: true }).waitFor();
  expect(await home.names('/')).toEqual([]);
  await page.getByRole('button', { name: 'Restore', exact: true }).tap();
  await page.getByText('“old.txt” restored.').waitFor();
});

test('Back closes the sheet of versions, and stays in the folder', async () => {
  const { api, home } = await cluster.addPerson('ann');
  await home.mkdir('/Work');
  await home.write('/Work/plan.txt', 'one');
  await openInstalled(page, api);
  await page.getByRole('link', { name: 'Work' }).tap();
  await row('plan.txt').getByRole('button', { name: 'More' }).tap();
  await page.getByRole('menuitem', { name: 'Versions' }).tap();
  await page.getByRole('list', { name: 'Versions' }).waitFor();
  await page.evaluate(() => history.back());
  await page.getByRole('dialog').waitFor({ state: 'detached' });
  await row('plan.txt').waitFor();
  expect(new URL(page.url()).pathname).toBe('/files/Work');
});
