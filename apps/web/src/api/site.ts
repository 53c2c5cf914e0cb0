import { API, callApi } from './request';

export const LOGO_ADDRESS = `${API}/site/logo`;

/** What the server tells everybody about itself. */
export function fetchSite() {
  return callApi('get', '/site');
}
