import { API, send, withQuery } from './request';
import type { NamedPerson } from './schema';

export type Author = Pick<NamedPerson, 'login' | 'name'>;

/** `start` and `end` are Yjs relative positions in base64. */
export interface Passage {
  quote: string;
  start: string;
  end: string;
}

export interface Comment {
  id: string;
  author: Author;
  text: string;
  created: number;
  edited: number | null;
  can_change: boolean;
  can_remove: boolean;
}

export interface Thread {
  id: string;
  passage: Passage | null;
  resolved: { time: number } | null;
  comments: Comment[];
}

export interface Mention {
  item: string;
  thread: string;
  comment: string;
  author: Author;
  text: string;
}

async function call(method: string, path: string, json?: object): Promise<Response> {
  const body = json && { headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(json) };
  return send(new Request(API + path, { method, ...body }));
}

export async function fetchComments(file: string) {
  return (await (await call('GET', `/comments/${file}`)).json()) as {
    can_comment: boolean;
    threads: Thread[];
  };
}

/** Returns the mentioned logins that have no access. */
export async function addComment(
  file: string,
  comment: { text: string; mentions: string[]; thread?: string; passage?: Passage },
): Promise<string[]> {
  const response = await call('POST', `/comments/${file}`, comment);
  return ((await response.json()) as { without_access: string[] }).without_access;
}

export function changeComment(file: string, id: string, change: { text: string } | { is_resolved: boolean }) {
  return call('PATCH', `/comments/${file}/${id}`, change);
}

export function removeComment(file: string, id: string) {
  return call('DELETE', `/comments/${file}/${id}`);
}

export async function findMentionable(file: string, q: string): Promise<Author[]> {
  const response = await call('GET', withQuery(`/comments/${file}/people`, { q }));
  return ((await response.json()) as { people: Author[] }).people;
}

export async function fetchMentions(): Promise<Mention[]> {
  return ((await (await call('GET', '/mentions')).json()) as { mentions: Mention[] }).mentions;
}

export function clearMentions(file: string) {
  return call('DELETE', withQuery('/mentions', { file }));
}
