/** Shows push messages as notifications, and opens the folder or comment when one is clicked. */
import { BASE } from './base';
import type { NotificationTexts } from './texts';

const worker = self as unknown as ServiceWorkerGlobalScope;

type Message = { name: string | null; by: string | null } & (
  { type: 'shared' | 'changed'; ns: string } | { type: 'mentioned'; item: string; thread: string }
);

worker.addEventListener('push', (event) => {
  if (event.data) event.waitUntil(show(event.data.json() as Message));
});

worker.addEventListener('notificationclick', (event) => {
  event.notification.close();
  event.waitUntil(open(event.notification.data as string));
});

async function show(message: Message) {
  const { type, name, by } = message;
  const path =
    message.type === 'mentioned'
      ? `/item/${encodeURIComponent(message.item)}?comment=${encodeURIComponent(message.thread)}`
      : `/shared/${encodeURIComponent(message.ns)}`;
  const stored = await caches.match('/texts', { cacheName: 'notifications' });
  const texts = ((await stored?.json()) ?? {}) as Partial<NotificationTexts>;
  await worker.registration.showNotification(name ?? texts.unnamed ?? 'CloudSync', {
    body: (texts[type] ?? '{who}').replace('{who}', () => by ?? texts.someone ?? ''),
    icon: `${BASE}/icon-512.png`,
    // Replaces an earlier notification of the same kind for this folder or thread.
    tag: `${type}:${path}`,
    data: BASE + path,
  });
}

/** Never navigates an open tab, which may be uploading or hold unsaved text. */
async function open(path: string) {
  const tabs = await worker.clients.matchAll({ type: 'window' });
  const tab = tabs.find(({ url }) => new URL(url).pathname === path);
  await (tab ? tab.focus() : worker.clients.openWindow(path));
}
