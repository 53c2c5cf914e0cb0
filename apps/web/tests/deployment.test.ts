/** The app behind proxies and firewalls that are not set up for it, and in older browsers. */
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { signIn } from './support/browser';
import { press, waitUntilSaved } from './support/editing';
import { Nginx } from './support/nginx';
import { pdf } from './support/pdf';
import { cluster, files, page, reopen, setUpStage, startOwnCluster } from './support/stage';

setUpStage();

async function signInAnn(address = '/') {
  const ann = await cluster.addPerson('ann');
  await page.goto(address);
  await signIn(page, ann.login);
  await page.getByText('This folder is empty').waitFor();
  return ann.home;
}

test.for(['with 413', 'by closing the connection'])(
  'uploads pass a proxy that refuses large requests %s',
  async (way) => {
    const home = await signInAnn();
    // Routes cannot see the body of an upload from disk.
    await page.evaluate(() => {
      const { send } = Object.getOwnPropertyDescriptors(XMLHttpRequest.prototype);
      XMLHttpRequest.prototype.send = function (body) {
        if (body instanceof Blob) this.setRequestHeader('x-size', String(body.size));
        send.value?.call(this, body);
      };
    });
    await page.route('**/api/v1/**', (route) => {
      if (Number(route.request().headers()['x-size'] ?? 0) <= 2 ** 20) return route.fallback();
      return way === 'with 413'
        ? route.fulfill({ status: 413, body: '<html>' })
        : route.abort('connectionreset');
    });
    const sizes = [...Array<number>(8).fill(200_000), 1_500_000, 9_000_000];
    const contents = sizes.map((size) => randomBytes(size));
    const paths = contents.map((content, index) => {
      writeFileSync(join(files, String(index)), content);
      return join(files, String(index));
    });
    await page.getByLabel('Files to upload').setInputFiles(paths);
    await page.getByText('10 files uploaded').waitFor({ timeout: 120_000 });
    for (const [index, content] of contents.entries()) {
      expect((await home.read(`/${index}`)).equals(content)).toBe(true);
      expect(await home.versions(`/${index}`)).toHaveLength(1);
    }
  },
);

async function openBehindLimitingProxy(change: (site: string) => string) {
  const nginx = await Nginx.prepare();
  onTestFinished(() => nginx.remove());
  await nginx.start(cluster, (site) =>
    change(site.replace('client_max_body_size 0', 'client_max_body_size 100k')),
  );
  await reopen({ baseURL: nginx.address, ignoreHTTPSErrors: true });
  const { login, home } = await cluster.addPerson('ann');
  const text = randomBytes(150_000).toString('hex').replace(/.{60}/g, '$&\n');
  await home.write('/log.txt', text);
  await page.goto('/look/files/log.txt');
  await signIn(page, login);
  return { home, text };
}

test('the live editor works through a proxy that limits requests', async () => {
  const { home, text } = await openBehindLimitingProxy((site) => site);
  await press(page, 'Control+Home');
  await page.keyboard.type('one ');
  await waitUntilSaved(page);
  await expect.poll(() => home.text('/log.txt')).toBe(`one ${text}`);
});

test("the editor saves through a proxy without WebSockets, and notices somebody else's change", async () => {
  const { home, text } = await openBehindLimitingProxy((site) => site.replace('$http_upgrade;', '"";'));
  await page.getByText('Live editing is unavailable').waitFor();
  await page.getByRole('button', { name: 'Edit' }).click();
  const save = async (typed: string) => {
    await page.getByRole('textbox', { name: /log/ }).press('Control+Home');
    await page.keyboard.type(typed);
    await page.getByRole('button', { name: 'Save', exact: true }).click();
  };
  for (const typed of ['two ', 'one ']) {
    await save(typed);
    await page.getByText('Saved', { exact: true }).waitFor();
  }
  expect(await home.text('/log.txt')).toBe(`one two ${text}`);
  await home.write('/log.txt', 'theirs');
  await save('zero ');
  await page.getByRole('dialog', { name: 'Someone else has changed this file' }).waitFor();
  expect(await home.text('/log.txt')).toBe('theirs');
  await page.getByRole('button', { name: 'Save mine as a copy' }).click();
  await page.getByRole('dialog', { name: 'log (copy).txt' }).waitFor();
  expect(await home.text('/log (copy).txt')).toBe(`zero one two ${text}`);
});

test('changes appear where WebSocket is blocked', async () => {
  // A path at which the server refuses the handshake.
  await page.addInitScript(() => {
    window.WebSocket = class extends WebSocket {
      constructor(address: string | URL) {
        super(`${String(address)}/blocked`);
      }
    };
  });
  const polled = page.waitForResponse('**/api/v1/live');
  const home = await signInAnn();
  await polled;
  await home.mkdir('/New');
  await page.getByRole('row', { name: 'New' }).waitFor();
  expect(await page.getByText('Not connected.').count()).toBe(0);
});

test('below a path, no request or link leaves it', async () => {
  writeFileSync(join(files, 'up.toml'), '[web]\naddress = "http://localhost/cloud"');
  await startOwnCluster('--config', join(files, 'up.toml'));
  const paths: string[] = [];
  page.on('request', (request) => paths.push(request.url()));
  const noteLinks = async () =>
    paths.push(...(await page.evaluate(() => [...document.links].map(({ href }) => href))));
  const home = await signInAnn('/cloud');
  await home.mkdir('/Trip');
  await home.write('/Trip/a.pdf', pdf(['Tickets']));
  await page.getByRole('link', { name: 'Trip' }).click();
  await page.getByRole('row', { name: 'a.pdf' }).waitFor();
  await noteLinks();
  await page.goto('/cloud/look/files/Trip/a.pdf');
  await page.getByText('Tickets', { exact: true }).waitFor();
  await page.goto('/cloud/account');
  await page.getByRole('link', { name: 'Third-party licences' }).waitFor();
  await noteLinks();
  const own = paths.filter((url) => url.startsWith('http')).map((url) => new URL(url).pathname);
  expect(own.filter((path) => !/^\/cloud(\/|$)/.test(path))).toEqual([]);
});

test('a PDF is shown by a browser that lacks the newest methods', async () => {
  await page.addInitScript(() => {
    for (const { prototype } of [Map, WeakMap]) Reflect.deleteProperty(prototype, 'getOrInsertComputed');
  });
  const home = await signInAnn();
  await home.write('/a.pdf', pdf(['Tickets']));
  await page.goto('/look/files/a.pdf');
  await page.getByText('Tickets', { exact: true }).waitFor();
  await expect.poll(() => page.getByRole('document', { name: 'a.pdf' }).locator('canvas').count()).toBe(1);
});
