import { callApi } from './request';
import type {
  AccountParameters,
  AccountStep,
  AccountStepDone,
  Group,
  JobReport,
  Maintenance,
  Member,
  MemberChanges,
  MembersChanged,
  NewAccount,
  Overview,
  ProtectionView,
} from './schema';

export function fetchCluster(): Promise<Overview> {
  return callApi('get', '/cluster');
}

export function fetchMaintenance(): Promise<Maintenance> {
  return callApi('get', '/cluster/maintenance');
}

export function fetchProtection(): Promise<ProtectionView> {
  return callApi('get', '/cluster/protection');
}

export function fetchJobs(): Promise<JobReport> {
  return callApi('get', '/cluster/jobs');
}

export function retryJobs(): Promise<JobReport> {
  return callApi('post', '/cluster/jobs/retry');
}

export function createAccount(params: AccountParameters): Promise<NewAccount> {
  return callApi('post', '/accounts', { body: params });
}

export function changeAccount(login: string, step: AccountStep): Promise<AccountStepDone> {
  return callApi('post', '/accounts/{login}', { params: { path: { login } }, body: step });
}

export async function fetchGroups(): Promise<Group[]> {
  return (await callApi('get', '/groups')).groups;
}

export function createGroup(name: string): Promise<void> {
  return callApi('post', '/groups', { body: { name } });
}

export function removeGroup(name: string): Promise<void> {
  return callApi('delete', '/groups/{name}', { params: { path: { name } } });
}

export async function fetchMembers(group: string): Promise<Member[]> {
  return (await callApi('get', '/groups/{name}', { params: { path: { name: group } } })).members;
}

export function changeMembers(group: string, changes: MemberChanges): Promise<MembersChanged> {
  return callApi('post', '/groups/{name}', { params: { path: { name: group } }, body: changes });
}
