import { API, ask } from './request';
import type { PushSettings } from './schema';

export function fetchPushSettings(): Promise<PushSettings> {
  return ask('GET', `${API}/push`);
}

export function saveSubscription(subscription: PushSubscriptionJSON): Promise<void> {
  return ask('PUT', `${API}/push`, { json: subscription });
}

export function deleteSubscription(): Promise<void> {
  return ask('DELETE', `${API}/push`);
}
