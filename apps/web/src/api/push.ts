import { callApi } from './request';
import type { PushSettings } from './schema';

export function fetchPushSettings(): Promise<PushSettings> {
  return callApi('get', '/push');
}

export function saveSubscription({ endpoint = '', keys = {} }: PushSubscriptionJSON): Promise<void> {
  const { p256dh = '', auth = '' } = keys;
  return callApi('put', '/push', { body: { endpoint, keys: { p256dh, auth } } });
}

export function deleteSubscription(): Promise<void> {
  return callApi('delete', '/push');
}
