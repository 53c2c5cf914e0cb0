import { createECDH, randomBytes } from 'node:crypto';
import { beforeEach, expect, test } from 'vitest';
import type { PushSettings } from '../src/api/schema';
import { Api } from './support/api';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { PUSH_SERVICE } from './support/server';
import { cluster, page, setUpStage } from './support/stage';

let ann: Person;

setUpStage({ serviceWorkers: 'allow', permissions: ['notifications'] });
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
});

const KEYS = {
  p256dh: createECDH('prime256v1').generateKeys('base64url'),
  auth: randomBytes(16).toString('base64url'),
};

/** The real `PushManager` would register with the browser vendor's service on the internet. */
const LOCAL_PUSH_MANAGER = `
  PushManager.prototype.getSubscription = async () => {
    const endpoint = localStorage.getItem('endpoint');
    const unsubscribe = async () => localStorage.removeItem('endpoint');
    return endpoint && { endpoint, unsubscribe, toJSON: () => ({ endpoint, keys: ${JSON.stringify(KEYS)} }) };
  };
  PushManager.prototype.subscribe = function ({ applicationServerKey }) {
    localStorage.setItem('endpoint', 'https://${PUSH_SERVICE}/' + applicationServerKey);
    return this.getSubscription();
  };`;

async function openAccount(script = '') {
  await page.addInitScript(`if (location.host) { ${LOCAL_PUSH_MANAGER} ${script} }`);
  await page.goto('/account');
  await page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
  await signIn(page, ann.login);
}

async function turn(state: 'on' | 'off') {
  await page.getByRole('button', { name: `Turn notifications ${state}` }).click();
  await page.getByText(`Notifications are ${state} in this browser.`).waitFor();
}

async function inWorker(script: string): Promise<unknown> {
  const worker = page.context().serviceWorkers()[0] ?? (await page.context().waitForEvent('serviceworker'));
  return worker.evaluate(script);
}

/** Delivers a push message while the app is closed, and returns the notifications on display afterwards. */
async function deliver(message: object) {
  await page.goto('about:blank');
  const session = await page.context().newCDPSession(page);
  const registered = new Promise<string>((resolve) => {
    session.on('ServiceWorker.workerRegistrationUpdated', ({ registrations: [first] }) => {
      if (first) resolve(first.registrationId);
    });
  });
  await session.send('ServiceWorker.enable');
  await inWorker(`void (self.handled = new Promise((resolve) => (PushEvent.prototype.waitUntil = resolve)))`);
  await session.send('ServiceWorker.deliverPushMessage', {
    origin: cluster.address,
    registrationId: await registered,
    data: JSON.stringify(message),
  });
  await inWorker('handled');
  return inWorker(`registration.getNotifications().then((all) => all.map((n) => n.title + ': ' + n.body))`);
}

test('notifications stay on until they are turned off or the person signs out', async () => {
  await openAccount();
  await turn('on');
  const session = await Api.of(page);
  const { endpoint, server_key } = await session.get<PushSettings>('/push');
  expect(endpoint).toBe(`https://${PUSH_SERVICE}/${server_key ?? ''}`);
  await expectAccessible(page);
  await screenshot(page, 'notifications');
  await page.reload();
  await turn('off');
  expect((await session.get<PushSettings>('/push')).endpoint).toBeNull();
  await turn('on');
  await page.getByRole('button', { name: /Ann Lee/ }).click();
  await page.getByRole('menuitem', { name: 'Sign out' }).click();
  await page.waitForFunction(() => localStorage.getItem('endpoint') === null);
});

test('a push message becomes a notification that opens the folder', async () => {
  await openAccount();
  await turn('on');
  expect(await deliver({ type: 'shared', ns: '42', name: 'Trip', by: 'bob' })).toEqual([
    'Trip: bob shared this folder with you',
  ]);
  // Only a real click may open a window, so this intercepts the call.
  const opened =
    await inWorker(`registration.getNotifications().then(([notification]) => new Promise((resolve) => {
    clients.openWindow = resolve;
    dispatchEvent(Object.assign(new NotificationEvent('notificationclick', { notification }), { waitUntil() {} }));
  }))`);
  expect(opened).toBe('/shared/42');
});

test('an alarm becomes a notification', async () => {
  await openAccount();
  await turn('on');
  expect(await deliver({ type: 'alarm', count: 50, by: 'bob' })).toEqual([
    'Files may be in danger: A device of bob seems to have encrypted or deleted at least 50 files',
  ]);
});

test('notifications use the chosen language and replace earlier ones', async () => {
  await openAccount(`localStorage.setItem('cloudsync.language', 'de');`);
  await page.getByRole('button', { name: 'Benachrichtigungen einschalten' }).click();
  await page.getByRole('button', { name: 'Benachrichtigungen ausschalten' }).waitFor();
  await deliver({ type: 'changed', ns: '42', name: 'Trip', by: 'bob' });
  expect(await deliver({ type: 'changed', ns: '42', name: 'Trip', by: null })).toEqual([
    'Trip: Jemand hat in diesem Ordner etwas geändert',
  ]);
});

test.each([
  ['This browser cannot receive notifications', 'delete window.PushManager;'],
  ['Notifications are blocked', `Object.defineProperty(Notification, 'permission', { value: 'denied' });`],
])('the page explains: %s', async (text, script) => {
  await openAccount(script);
  await page.getByText(text).waitFor();
  expect(await page.getByRole('button', { name: /Turn notifications/ }).count()).toBe(0);
});

test('an unreachable push service is reported', async () => {
  await openAccount(
    `PushManager.prototype.subscribe = () => Promise.reject(new DOMException('', 'AbortError'));`,
  );
  await page.getByRole('button', { name: 'Turn notifications on' }).click();
  await page.getByText('could not register with its push service').waitFor();
});
