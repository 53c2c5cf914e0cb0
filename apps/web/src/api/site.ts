import { API, callApi } from './request';

export const LOGO_ADDRESS = `${API}/site/logo`;

/** What the server tells everybody about itself. */
export function fetchSite() {
  return callApi('get', '/site');
}

/** It changes when the server is restored from a backup. Never answered from a cache. */
export async function fetchHistory(): Promise<string> {
  return (await callApi('get', '/site', { cache: 'no-store' })).history;
}
