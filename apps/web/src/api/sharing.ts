import type { Place } from '../places/place';
import { callApi } from './request';
import type {
  Access,
  AccessChanged,
  AccessChanges,
  AccessReason,
  Invitation,
  Invited,
  Link,
  LinkAccess,
  LinkChanges,
  LinkDemands,
  LinkParameters,
  NewAddress,
  Opened,
  OwnShare,
  RoleChange,
  Routes,
  RoutesLeft,
  Shared,
  SharedFolder,
} from './schema';

/** The folders and single files that others share with the user. */
export function fetchReceived(): Promise<Shared> {
  return callApi('get', '/shared');
}

export async function fetchShared(): Promise<SharedFolder[]> {
  return (await fetchReceived()).namespaces;
}

export function markSharedSeen(): Promise<void> {
  return callApi('post', '/shared/seen');
}

export async function fetchOwnShares(): Promise<OwnShare[]> {
  return (await callApi('get', '/shares')).shares;
}

/** Converts a folder into a shared folder and returns its namespace. */
export async function makeShareable(place: Place): Promise<string> {
  return (await callApi('post', '/shares', { body: { ns: place.ns, path: place.path } })).ns;
}

export function fetchAccess(ns: string): Promise<Access> {
  return callApi('get', '/access', { params: { query: { ns } } });
}

/** Who reaches a file or folder, and by which route. */
export function fetchRoutes({ ns, path }: Place): Promise<Routes> {
  return callApi('get', '/routes', { params: { query: { ns, path } } });
}

/** Ends somebody's own access to an item and to all inside it. */
export function endRoutes({ ns, path }: Place, who: string): Promise<RoutesLeft> {
  return callApi('delete', '/routes', { params: { query: { ns, path, who } } });
}

export function fetchLinkDemands(): Promise<LinkDemands> {
  return callApi('get', '/link-rules');
}

export function changeAccess(
  ns: string,
  changes: readonly RoleChange[],
  terms: Pick<AccessChanges, 'allow_unconfirmed' | 'message' | 'only_new' | 'with_history'>,
): Promise<AccessChanged> {
  return callApi('post', '/access', { body: { ns, changes: [...changes], ...terms } });
}

/** Disables or re-enables access inherited from parent folders. */
export function closeFolder(ns: string, closed: boolean): Promise<AccessChanged> {
  return callApi('post', '/access', { body: { ns, changes: [], closed } });
}

export type NewLink = Omit<LinkParameters, 'ns' | 'path'>;

export function createLink(place: Place, link: NewLink): Promise<NewAddress> {
  return callApi('post', '/links', { body: { ns: place.ns, path: place.path, ...link } });
}

/** What is absent stays, and `null` clears. Any change gives an older link an address that can be copied. */
export function changeLink(id: string, change: LinkChanges): Promise<NewAddress> {
  return callApi('patch', '/links/{id}', { params: { path: { id } }, body: change });
}

/** Everybody's links to one item; without one, the user's links and all that lead to the user's files. */
export async function fetchLinks({ ns, path }: Partial<Place> = {}): Promise<Link[]> {
  return (await callApi('get', '/links', { params: { query: { ns, path } } })).links;
}

/** A link's recent accesses, newest first. */
export async function fetchLinkLog(id: string): Promise<LinkAccess[]> {
  return (await callApi('get', '/links/{id}', { params: { path: { id } } })).uses;
}

/** Creates an account for an invitee. */
export function invite(body: Invitation): Promise<Invited> {
  return callApi('post', '/invitations', { body });
}

export function removeLink(id: string): Promise<void> {
  return callApi('delete', '/links/{id}', { params: { path: { id } } });
}

/** A link's target. Fails with `wrong_password` until the link has been unlocked. */
export function fetchLinkTarget(token: string): Promise<Opened> {
  return callApi('get', '/link/{token}', { params: { path: { token } } });
}

export function openLink(token: string, password: string): Promise<void> {
  return callApi('post', '/link/{token}', { params: { path: { token } }, body: { password } });
}

/** Leaves a shared folder. Access through a group is unaffected. */
export function leaveFolder(ns: string): Promise<void> {
  return callApi('delete', '/shared/{ns}', { params: { path: { ns } } });
}

/** Explains a user's access to a folder; empty if they have none. */
export async function fetchReasons(ns: string, who: string): Promise<AccessReason[]> {
  return (await callApi('get', '/access/why', { params: { query: { ns, who } } })).reasons;
}
