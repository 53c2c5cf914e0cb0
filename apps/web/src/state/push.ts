/** This browser's Web Push subscription. The service worker shows the notifications (`offline/notifications.ts`). */
import { deleteSubscription, fetchPushSettings, saveSubscription } from '../api/push';
import type { NotificationTexts } from '../offline/texts';
import { t } from '../words/words';

export type PushState =
  { status: 'unsupported' | 'disabled' | 'blocked' | 'on' } | { status: 'off'; serverKey: string };

const isSupported = 'serviceWorker' in navigator && 'PushManager' in window && 'Notification' in window;

export async function fetchPushState(): Promise<PushState> {
  if (!isSupported) return { status: 'unsupported' };
  const { server_key: serverKey, endpoint } = await fetchPushSettings();
  if (!serverKey) return { status: 'disabled' };
  if (Notification.permission === 'denied') return { status: 'blocked' };
  // Either side can drop a subscription without telling the other.
  const isOn = endpoint && endpoint === (await currentSubscription())?.endpoint;
  return isOn ? { status: 'on' } : { status: 'off', serverKey };
}

/** Asks for permission and subscribes. Browsers only allow this in response to a click. */
export async function turnOnPush(serverKey: string): Promise<void> {
  if ((await Notification.requestPermission()) !== 'granted') return;
  // Without a registration, `ready` would never settle.
  if ((await navigator.serviceWorker.getRegistration()) === undefined) throw new Error('no service worker');
  const { pushManager } = await navigator.serviceWorker.ready;
  await saveNotificationTexts();
  // An existing subscription may have expired, or may belong to the previous user of this browser.
  await (await pushManager.getSubscription())?.unsubscribe();
  const subscription = await pushManager.subscribe({
    userVisibleOnly: true,
    applicationServerKey: serverKey,
  });
  await saveSubscription(subscription.toJSON());
}

export async function turnOffPush(): Promise<void> {
  await deleteSubscription();
  await forgetPush();
}

/** Closes open notifications and cancels the subscription, which discards messages still queued at the push service. */
export async function forgetPush(): Promise<void> {
  if (!isSupported || Notification.permission !== 'granted') return;
  try {
    await closeNotifications();
    await (await currentSubscription())?.unsubscribe();
  } catch {
    // The server has already stopped sending.
  }
}

export async function closeNotifications(): Promise<void> {
  if (!isSupported || Notification.permission !== 'granted') return;
  const registration = await navigator.serviceWorker.getRegistration();
  for (const notification of (await registration?.getNotifications()) ?? []) notification.close();
}

/** Stores the texts in the current language for the service worker, which cannot load translations itself. */
export async function saveNotificationTexts(): Promise<void> {
  if (!isSupported || Notification.permission !== 'granted') return;
  const texts: NotificationTexts = {
    shared: t('{who} shared this folder with you'),
    changed: t('{who} made changes in this folder'),
    mentioned: t('{who} mentioned you in a comment'),
    alarmTitle: t('Files may be in danger'),
    alarm: t('A device of {who} seems to have encrypted or deleted at least {count} files'),
    unknown: t('an unknown person'),
    someone: t('Someone'),
    unnamed: t('Shared folder'),
  };
  await (await caches.open('notifications')).put('/texts', new Response(JSON.stringify(texts)));
}

async function currentSubscription() {
  return (await navigator.serviceWorker.getRegistration())?.pushManager.getSubscription();
}
