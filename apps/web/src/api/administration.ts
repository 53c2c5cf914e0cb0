import { API, callApi, withQuery } from './request';
import type {
  AccountLine as Account,
  AccountParameters,
  Accounts,
  AccountStep,
  AccountStepDone,
  Audit,
  AuditLine,
  Group,
  Groups,
  JobReport,
  Maintenance,
  Member,
  MemberChanges,
  Members,
  MembersChanged,
  NewAccount,
  NodeJobReport,
  Overview,
} from './schema';

/** Administration requests, typed from the OpenAPI document. */
export type {
  Account,
  AccountParameters,
  AccountStep,
  AuditLine,
  Group,
  Member,
  NewAccount,
  NodeJobReport,
  Overview,
};
export type Node = Overview['nodes'][number];
export type Disk = Node['disks'][number];

export function fetchCluster(): Promise<Overview> {
  return callApi('GET', `${API}/cluster`);
}

export function fetchMaintenance(): Promise<Maintenance> {
  return callApi('GET', `${API}/cluster/maintenance`);
}

export function fetchJobs(): Promise<JobReport> {
  return callApi('GET', `${API}/cluster/jobs`);
}

export function retryJobs(): Promise<JobReport> {
  return callApi('POST', `${API}/cluster/jobs/retry`);
}

/** A page of accounts: the one after `after`, or the first. */
export function fetchAccounts(after: string | undefined): Promise<Accounts> {
  return callApi('GET', withQuery(`${API}/accounts`, { after }));
}

export function createAccount(params: AccountParameters): Promise<NewAccount> {
  return callApi('POST', `${API}/accounts`, { json: params });
}

export function changeAccount(login: string, step: AccountStep): Promise<AccountStepDone> {
  return callApi('POST', `${API}/accounts/${encodeURIComponent(login)}`, { json: step });
}

export async function fetchGroups(): Promise<Group[]> {
  return (await callApi<Groups>('GET', `${API}/groups`)).groups;
}

export function createGroup(name: string): Promise<void> {
  return callApi('POST', `${API}/groups`, { json: { name } });
}

export function removeGroup(name: string): Promise<void> {
  return callApi('DELETE', `${API}/groups/${encodeURIComponent(name)}`);
}

export async function fetchMembers(group: string): Promise<Member[]> {
  return (await callApi<Members>('GET', `${API}/groups/${encodeURIComponent(group)}`)).members;
}

export function changeMembers(group: string, changes: MemberChanges): Promise<MembersChanged> {
  return callApi('POST', `${API}/groups/${encodeURIComponent(group)}`, { json: changes });
}

/** The audit log, newest first. */
export async function fetchAudit(): Promise<AuditLine[]> {
  return (await callApi<Audit>('GET', `${API}/audit`)).lines;
}
