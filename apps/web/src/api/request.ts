import createClient, { type FetchOptions, type FetchResponse } from 'openapi-fetch';
import { BASE } from '../places/base';
import { offline, parseProblem } from './problem';
import type { paths } from './schema';

export const API = `${BASE}/api/v1`;

type Query = Record<string, string | number | boolean | readonly string[] | undefined>;

/** Appends a query to a URL. Undefined values are omitted, and an array repeats its parameter. */
export function withQuery(address: string, query: Query): string {
  const pairs = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined) for (const each of [value].flat()) pairs.append(name, String(each));
  }
  const text = pairs.toString();
  return text === '' ? address : `${address}?${text}`;
}

/** Like `fetch`, but throws a `Problem` on any failure other than an abort. */
export async function send(request: Request): Promise<Response> {
  const response = await fetch(request).catch((error: unknown) => {
    throw request.signal.aborted ? error : offline();
  });
  if (response.ok) return response;
  throw await parseProblem(response.status, await response.text());
}

/** The documented paths without their prefix, since a shared link has a different one. */
type Paths = {
  [Path in keyof paths as Path extends `/api/v1${infer Rest}` ? Rest : never]: paths[Path];
};
type Method = 'get' | 'put' | 'post' | 'patch' | 'delete';
type PathWith<M extends Method> = {
  [P in keyof Paths]: Paths[P] extends Record<M, object> ? P : never;
}[keyof Paths];
type Options<Operation> =
  object extends FetchOptions<Operation> ? [FetchOptions<Operation>?] : [FetchOptions<Operation>];
type Data<Operation> = Extract<
  FetchResponse<Operation & object, object, 'application/json'>,
  { data: unknown }
>['data'];

const client = createClient<Record<string, Record<Method, object>>>({
  baseUrl: API,
  fetch: send,
  querySerializer: (query) => withQuery('', query as Query),
});

/**
 * Calls the API and returns the response body. The options have exactly the documented type, because the
 * client's own methods infer theirs and so accept misspelled parameters and fields.
 */
export function callApi<M extends Method, P extends PathWith<M>>(
  method: M,
  path: P,
  ...options: Options<Paths[P][M]>
): Promise<Data<Paths[P][M]>>;
export async function callApi(method: Method, path: string, options?: object): Promise<unknown> {
  return (await client.request(method, path, { ...options })).data;
}
