import { callApi } from './request';
import type { CommentEdit, Discussion, MentionNotice, NamedPerson, NewComment } from './schema';

export function fetchComments(id: string): Promise<Discussion> {
  return callApi('get', '/comments/{id}', { params: { path: { id } } });
}

/** Returns the mentioned logins that have no access. */
export async function addComment(id: string, body: NewComment): Promise<string[]> {
  return (await callApi('post', '/comments/{id}', { params: { path: { id } }, body })).without_access;
}

export function changeComment(id: string, comment: string, body: CommentEdit): Promise<void> {
  return callApi('patch', '/comments/{id}/{comment}', { params: { path: { id, comment } }, body });
}

export function removeComment(id: string, comment: string): Promise<void> {
  return callApi('delete', '/comments/{id}/{comment}', { params: { path: { id, comment } } });
}

export async function findMentionable(id: string, q: string): Promise<NamedPerson[]> {
  return (await callApi('get', '/comments/{id}/people', { params: { path: { id }, query: { q } } })).people;
}

export async function fetchMentions(): Promise<MentionNotice[]> {
  return (await callApi('get', '/mentions')).mentions;
}

export function clearMentions(file: string): Promise<void> {
  return callApi('delete', '/mentions', { params: { query: { file } } });
}
