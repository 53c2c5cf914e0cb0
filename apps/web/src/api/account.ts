import { Problem } from './problem';
import { API, callApi } from './request';
import type {
  AppPasswordParameters,
  Authenticator,
  Credentials,
  Device,
  KeyParameters,
  NewKey,
  NewToken,
  ProfileChange,
  Session,
  SignInMethods,
  UnfinishedFile,
  Usage,
} from './schema';

/** Where all of the user's data is downloaded as a ZIP archive. */
export const EXPORT_ADDRESS = `${API}/export`;

/** The current session; `null` if signed out. */
export async function fetchSession(
  signal?: AbortSignal,
  onSignedOut?: (refusal: Problem) => void,
): Promise<Session | null> {
  try {
    return await callApi('get', '/session', { signal });
  } catch (error) {
    if (!(error instanceof Problem && error.code === 'sign_in_needed')) throw error;
    onSignedOut?.(error);
    return null;
  }
}

export function signIn(credentials: Credentials): Promise<Session> {
  return callApi('post', '/session', { body: credentials });
}

/** With `erases`, the answer makes the browser erase all that this origin has stored. */
export function signOut(erases: boolean): Promise<void> {
  return callApi('delete', '/session', { params: { header: erases ? { 'X-Erase-Storage': '1' } : {} } });
}

/** Whether single sign-on is available. */
export function fetchSignInMethods(): Promise<SignInMethods> {
  return callApi('get', '/sign-in');
}

export function providerAddress(then: string): string {
  return `${API}/sign-in/provider?then=${encodeURIComponent(then)}`;
}

export function changePassword(old: string, chosen: string): Promise<void> {
  return callApi('post', '/password', { body: { old, new: chosen } });
}

/** Asks for a link by email. The answer is the same whether or not the account exists. */
export function requestReset(login: string): Promise<void> {
  return callApi('post', '/password/forgot', { body: { login } });
}

/** Sets a password with a token from an email, and signs out everywhere. */
export function resetPassword(login: string, token: string, password: string): Promise<void> {
  return callApi('post', '/password/reset', { body: { login, token, password } });
}

export function sendConfirmation(): Promise<void> {
  return callApi('post', '/email/send');
}

export function confirmEmail(token: string): Promise<void> {
  return callApi('post', '/email/confirm', { body: { token } });
}

export async function fetchDevices(): Promise<Device[]> {
  return (await callApi('get', '/devices')).devices;
}

/** Without either, the credentials that a device has made end with it, and its links pause. */
export interface Removal {
  with_made?: boolean;
  keep_made?: boolean;
}

export function removeDevice(id: string, removal: Removal = {}): Promise<void> {
  return callApi('delete', '/devices/{id}', { params: { path: { id }, query: removal } });
}

export function removeOtherDevices(): Promise<void> {
  return callApi('delete', '/devices');
}

/** The user's storage usage. Aborting cancels the computation. */
export async function fetchUnfinished(): Promise<UnfinishedFile[]> {
  return (await callApi('get', '/unfinished')).uploads;
}

export function dropUnfinished(): Promise<void> {
  return callApi('delete', '/unfinished');
}

export function fetchUsage({ signal }: { signal: AbortSignal }): Promise<Usage> {
  return callApi('get', '/usage', { signal });
}

/** Updates the display name and email address. */
export function changeProfile(profile: ProfileChange): Promise<void> {
  return callApi('post', '/profile', { body: profile });
}

/** Requests an authenticator secret, which stays inactive until confirmed with a code. */
export function prepareCodes(): Promise<Authenticator> {
  return callApi('post', '/codes/new');
}

/** Enables two-factor authentication and returns the recovery codes, only once. */
export async function startCodes(code: string, sealed: string): Promise<string[]> {
  return (await callApi('post', '/codes', { body: { code, sealed } })).codes;
}

export function endCodes(code: string): Promise<void> {
  return callApi('post', '/codes/end', { body: { code } });
}

/** Creates an S3 access key. Its secret is returned only once. */
export function createKey(params: KeyParameters): Promise<NewKey> {
  return callApi('post', '/keys', { body: params });
}

/** Creates an API token, which is returned only once. */
export function createToken(params: KeyParameters): Promise<NewToken> {
  return callApi('post', '/tokens', { body: params });
}

/** Creates a password that opens only files. It is returned only once. */
export function createAppPassword(params: AppPasswordParameters): Promise<NewToken> {
  return callApi('post', '/app-passwords', { body: params });
}
