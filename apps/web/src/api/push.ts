import { API, callApi } from './request';
import type { PushSettings } from './schema';

export function fetchPushSettings(): Promise<PushSettings> {
  return callApi('GET', `${API}/push`);
}

export function saveSubscription(subscription: PushSubscriptionJSON): Promise<void> {
  return callApi('PUT', `${API}/push`, { json: subscription });
}

export function deleteSubscription(): Promise<void> {
  return callApi('DELETE', `${API}/push`);
}
