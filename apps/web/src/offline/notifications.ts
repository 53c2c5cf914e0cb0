/** Shows push messages as notifications, and opens the folder or comment when one is clicked. */
import { BASE } from './base';
import type { NotificationTexts } from './texts';

const worker = self as unknown as ServiceWorkerGlobalScope;

type Message = { name: string | null; by: string | null } & (
  { type: 'shared' | 'changed'; ns: string } | { type: 'mentioned'; item: string; thread: string }
);

interface AlarmMessage {
  type: 'alarm';
  count: number;
  by: string | null;
}

worker.addEventListener('push', (event) => {
  if (!event.data) return;
  const message = event.data.json() as Message | AlarmMessage;
  event.waitUntil(message.type === 'alarm' ? showAlarm(message) : show(message));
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
  const texts = await readTexts();
  await worker.registration.showNotification(name ?? texts.unnamed ?? 'CloudSync', {
    body: (texts[type] ?? '{who}').replace('{who}', () => by ?? texts.someone ?? ''),
    icon: `${BASE}/icon-512.png`,
    // Replaces an earlier notification of the same kind for this folder or thread.
    tag: `${type}:${path}`,
    data: BASE + path,
  });
}

/** The worker can be newer than the stored texts, and an alarm must be understood even then. */
async function showAlarm({ count, by }: AlarmMessage) {
  const texts = await readTexts();
  await worker.registration.showNotification(texts.alarmTitle ?? 'Files may be in danger', {
    body: (texts.alarm ?? '')
      .replace('{count}', String(count))
      .replace('{who}', () => by ?? texts.unknown ?? ''),
    icon: `${BASE}/icon-512.png`,
    requireInteraction: true,
    data: `${BASE}/files`,
  });
}

async function readTexts(): Promise<Partial<NotificationTexts>> {
  const stored = await caches.match('/texts', { cacheName: 'notifications' });
  return ((await stored?.json()) ?? {}) as Partial<NotificationTexts>;
}

/** Never navigates an open tab, which may be uploading or hold unsaved text. */
async function open(path: string) {
  const tabs = await worker.clients.matchAll({ type: 'window' });
  const tab = tabs.find(({ url }) => new URL(url).pathname === path);
  await (tab ? tab.focus() : worker.clients.openWindow(path));
}
