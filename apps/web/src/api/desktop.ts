import { API, callApi } from './request';

/** A device that waits for somebody to approve its sign-in. */
export function fetchApproval(code: string) {
  return callApi('get', '/approvals/{code}', { params: { path: { code } } });
}

/** Signs the waiting device in as the current user, or turns it away. */
export function answerApproval(code: string, approve: boolean): Promise<void> {
  return callApi('post', '/approvals/{code}', { params: { path: { code } }, body: { approve } });
}

/** The address that the desktop app asks for, and the packages that the operator offers. */
export function fetchDesktop() {
  return callApi('get', '/desktop');
}

export type Package = Awaited<ReturnType<typeof fetchDesktop>>['packages'][number];

export function packageAddress(name: string): string {
  return `${API}/desktop/${encodeURIComponent(name)}`;
}
