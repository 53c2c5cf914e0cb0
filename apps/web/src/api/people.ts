import { callApi } from './request';
import type { NamedPerson } from './schema';

/** Finds people by the start of a name or login, or by a whole confirmed address. */
export async function findPeople(q: string, signal: AbortSignal): Promise<NamedPerson[]> {
  return (await callApi('get', '/people', { params: { query: { q } }, signal })).people;
}

export async function fetchPeople(logins: readonly string[]): Promise<NamedPerson[]> {
  return (await callApi('get', '/people', { params: { query: { logins: logins.join(',') } } })).people;
}
