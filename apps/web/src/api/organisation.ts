import { API, callApi, send, withQuery } from './request';
import type {
  ActionDone,
  Audit,
  DirectoryAction,
  DirectoryState,
  Imported,
  LinkLines,
  OwnerKind,
  PersonAction,
  PersonDetails,
  PersonLines,
  RuleEffects,
  RuleSet,
  ServiceKey,
  ServiceKeyParameters,
  ServiceParameters,
  TeamCreated,
  TeamParameters,
} from './schema';

export interface AccountFilter {
  kind: OwnerKind;
  q?: string;
  guests?: boolean;
}

/** A page of accounts: the one after `after`, or the first. */
export function fetchAccounts(filter: AccountFilter, after?: string): Promise<PersonLines> {
  return callApi('get', '/organisation/people', { params: { query: { ...filter, after } } });
}

export function fetchAccount(login: string): Promise<PersonDetails> {
  return callApi('get', '/organisation/people/{login}', { params: { path: { login } } });
}

export function actOnAccount(login: string, action: PersonAction): Promise<ActionDone> {
  return callApi('post', '/organisation/people/{login}', { params: { path: { login } }, body: action });
}

export type ImportOptions = Record<'apply' | 'complete' | 'welcome', boolean>;

/** The list goes as it is, since the server checks its encoding. */
export async function importAccounts(list: Blob, options: ImportOptions): Promise<Imported> {
  const address = withQuery(`${API}/organisation/import`, options);
  const request = new Request(address, {
    method: 'POST',
    headers: { 'Content-Type': 'text/csv' },
    body: list,
  });
  return (await (await send(request)).json()) as Imported;
}

export function createTeam(body: TeamParameters): Promise<TeamCreated> {
  return callApi('post', '/organisation/teams', { body });
}

export function renameTeam(login: string, name: string): Promise<void> {
  return callApi('patch', '/organisation/teams/{login}', { params: { path: { login } }, body: { name } });
}

export function createService(body: ServiceParameters): Promise<void> {
  return callApi('post', '/organisation/services', { body });
}

export function createServiceKey(login: string, body: ServiceKeyParameters): Promise<ServiceKey> {
  return callApi('post', '/organisation/services/{login}/keys', { params: { path: { login } }, body });
}

/** A page of everybody's links, newest first. */
export function fetchAllLinks(q: string, after: string | undefined): Promise<LinkLines> {
  return callApi('get', '/organisation/links', { params: { query: { q, after } } });
}

export function fetchRules(): Promise<RuleSet> {
  return callApi('get', '/organisation/rules');
}

export function previewRules(body: RuleSet): Promise<RuleEffects> {
  return callApi('post', '/organisation/rules/preview', { body });
}

export function saveRules(body: RuleSet): Promise<void> {
  return callApi('put', '/organisation/rules', { body });
}

export function fetchDirectory(): Promise<DirectoryState> {
  return callApi('get', '/organisation/directory');
}

export function actOnDirectory(body: DirectoryAction): Promise<DirectoryState> {
  return callApi('post', '/organisation/directory', { body });
}

/** Times are in milliseconds since 1970. */
export interface AuditFilter {
  q: string;
  since: number | undefined;
  until: number | undefined;
}

/** A page of the audit log, newest first. Without a `limit`, it is as long as the server allows. */
export function fetchAudit(filter: AuditFilter, after: string | undefined, limit?: number): Promise<Audit> {
  return callApi('get', '/audit', { params: { query: { ...filter, after, limit } } });
}
