import { callApi } from './request';
import type { AppLeave, Inbox, InboxUpdate } from './schema';

export function fetchInbox(): Promise<Inbox> {
  return callApi('get', '/inbox');
}

export function changeInbox(body: InboxUpdate): Promise<void> {
  return callApi('post', '/inbox', { body });
}

export function allowApp(body: AppLeave): Promise<void> {
  return callApi('post', '/inbox/allow', { body });
}
