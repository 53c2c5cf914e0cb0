import { Problem } from './problem';
import { API, callApi } from './request';
import type { Authenticator, KeyParameters, NewKey, NewToken, RecoveryCodes, Usage } from './schema';
import type { Device, Session } from './types';

export type { Authenticator, KeyParameters, NewKey, NewToken };

/** The current session; `null` if signed out. */
export async function fetchSession(signal?: AbortSignal): Promise<Session | null> {
  try {
    return await callApi<Session>('GET', `${API}/session`, signal ? { signal } : {});
  } catch (error) {
    if (error instanceof Problem && error.code === 'sign_in_needed') return null;
    throw error;
  }
}

export interface Credentials {
  login: string;
  password: string;
  /** The authenticator code, once the server has asked for it. */
  code?: string;
}

export function signIn(credentials: Credentials): Promise<Session> {
  return callApi('POST', `${API}/session`, { json: credentials });
}

export function signOut(): Promise<void> {
  return callApi('DELETE', `${API}/session`);
}

/** Whether single sign-on is available. */
export function fetchSignInMethods(): Promise<{ provider: boolean }> {
  return callApi('GET', `${API}/sign-in`);
}

export function providerAddress(then: string): string {
  return `${API}/sign-in/provider?then=${encodeURIComponent(then)}`;
}

export function changePassword(old: string, chosen: string): Promise<void> {
  return callApi('POST', `${API}/password`, { json: { old, new: chosen } });
}

export async function fetchDevices(): Promise<Device[]> {
  return (await callApi<{ devices: Device[] }>('GET', `${API}/devices`)).devices;
}

export function removeDevice(id: string): Promise<void> {
  return callApi('DELETE', `${API}/devices/${encodeURIComponent(id)}`);
}

export function removeOtherDevices(): Promise<void> {
  return callApi('DELETE', `${API}/devices`);
}

/** The user's storage usage. Aborting cancels the computation. */
export function fetchUsage({ signal }: { signal: AbortSignal }): Promise<Usage> {
  return callApi('GET', `${API}/usage`, { signal });
}

/** Updates the display name and email address. */
export function changeProfile(profile: { name: string; email: string }): Promise<void> {
  return callApi('POST', `${API}/profile`, { json: profile });
}

/** Requests an authenticator secret, which stays inactive until confirmed with a code. */
export function prepareCodes(): Promise<Authenticator> {
  return callApi('POST', `${API}/codes/new`);
}

/** Enables two-factor authentication and returns the recovery codes, only once. */
export async function startCodes(code: string, sealed: string): Promise<string[]> {
  return (await callApi<RecoveryCodes>('POST', `${API}/codes`, { json: { code, sealed } })).codes;
}

export function endCodes(code: string): Promise<void> {
  return callApi('POST', `${API}/codes/end`, { json: { code } });
}

/** Creates an S3 access key. Its secret is returned only once. */
export function createKey(params: KeyParameters): Promise<NewKey> {
  return callApi('POST', `${API}/keys`, { json: params });
}

/** Creates an API token, which is returned only once. */
export function createToken(params: KeyParameters): Promise<NewToken> {
  return callApi('POST', `${API}/tokens`, { json: params });
}
