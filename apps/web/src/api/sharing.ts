import type { Place } from '../places/place';
import { API, callApi, withQuery } from './request';
import type {
  Grant,
  LinkUse,
  LinkRole,
  LinkTarget,
  ProblemDocument,
  Role,
  SharedFolder,
  ShareLink,
} from './types';

export async function fetchShared(): Promise<SharedFolder[]> {
  return (await callApi<{ namespaces: SharedFolder[] }>('GET', `${API}/shared`)).namespaces;
}

/** Converts a folder into a shared folder and returns its namespace. */
export async function makeShareable(place: Place): Promise<string> {
  return (
    await callApi<{ ns: string }>('POST', `${API}/shares`, { json: { ns: place.ns, path: place.path } })
  ).ns;
}

export interface Access {
  owner: string;
  grants: Grant[];
  /** For a nested shared folder, whether inherited access is disabled. */
  closed: boolean | null;
}

export function fetchAccess(ns: string): Promise<Access> {
  return callApi('GET', withQuery(`${API}/access`, { ns }));
}

export interface AccessChanged {
  results: { ok: boolean; problem?: ProblemDocument }[];
  /** Connections closed because of revoked access. */
  sessions: number;
}

export function changeAccess(
  ns: string,
  changes: { who: string; role: Role | null }[],
): Promise<AccessChanged> {
  return callApi('POST', `${API}/access`, { json: { ns, changes } });
}

/** Disables or re-enables access inherited from parent folders. */
export function closeFolder(ns: string, closed: boolean): Promise<AccessChanged> {
  return callApi('POST', `${API}/access`, { json: { ns, changes: [], closed } });
}

export interface NewLink {
  role: LinkRole;
  password?: string;
  /** Lifetime in milliseconds. */
  valid_ms?: number;
  /** Maximum number of downloads. */
  download_limit?: number;
}

/** Creates a link. Its URL is returned only once. */
export function createLink(place: Place, link: NewLink): Promise<{ id: string; url: string }> {
  return callApi('POST', `${API}/links`, { json: { ns: place.ns, path: place.path, ...link } });
}

export async function fetchLinks(place: Place): Promise<ShareLink[]> {
  const address = withQuery(`${API}/links`, { ns: place.ns, path: place.path });
  return (await callApi<{ links: ShareLink[] }>('GET', address)).links;
}

/** A link's recent accesses, newest first. */
export async function fetchLinkLog(id: string): Promise<LinkUse[]> {
  return (await callApi<{ uses: LinkUse[] }>('GET', `${API}/links/${encodeURIComponent(id)}`)).uses;
}

export interface Invited {
  login: string;
  /** The URL at which the invitee chooses a password. */
  url: string;
  /** Whether the URL was emailed. */
  is_sent: boolean;
}

/** Creates an account for an invitee. */
export function invite(email: string): Promise<Invited> {
  return callApi('POST', `${API}/invitations`, { json: { email } });
}

export function removeLink(id: string): Promise<void> {
  return callApi('DELETE', `${API}/links/${encodeURIComponent(id)}`);
}

/** A link's target. Fails with `wrong_password` until the link has been unlocked. */
export function fetchLinkTarget(token: string): Promise<LinkTarget> {
  return callApi('GET', `${API}/link/${encodeURIComponent(token)}`);
}

export function openLink(token: string, password: string): Promise<void> {
  return callApi('POST', `${API}/link/${encodeURIComponent(token)}`, { json: { password } });
}

/** Leaves a shared folder. Access through a group is unaffected. */
export function leaveFolder(ns: string): Promise<void> {
  return callApi('DELETE', `${API}/shared/${encodeURIComponent(ns)}`);
}

export interface AccessReason {
  /** The grantee: the user or a group. */
  who: string;
  role: Role;
  /** The chain of groups from the user to the grantee, nearest first. */
  through: string[];
  by: string;
  until: number | null;
}

/** Explains a user's access to a folder; empty if they have none. */
export async function fetchReasons(ns: string, who: string): Promise<AccessReason[]> {
  const address = withQuery(`${API}/access/why`, { ns, who });
  return (await callApi<{ reasons: AccessReason[] }>('GET', address)).reasons;
}

export interface Group {
  name: string;
  /** Number of direct members. */
  members: number;
}

export async function fetchGroups(): Promise<Group[]> {
  return (await callApi<{ groups: Group[] }>('GET', `${API}/groups`)).groups;
}
