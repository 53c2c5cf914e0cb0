import { offline, parseProblem } from './problem';

export const API = '/api/v1';

export type Query = Record<string, string | number | readonly string[] | undefined>;

/** Appends a query to a URL. Undefined values are omitted, and an array repeats its parameter. */
export function withQuery(address: string, query: Query): string {
  const pairs = new URLSearchParams();
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined) continue;
    for (const each of Array.isArray(value) ? (value as string[]) : [String(value)]) pairs.append(name, each);
  }
  const text = pairs.toString();
  return text === '' ? address : `${address}?${text}`;
}

interface Request {
  json?: unknown;
  headers?: Record<string, string>;
  signal?: AbortSignal;
}

/** Calls the API. Throws a `Problem` on error and returns `undefined` for an empty body. */
export async function callApi<T>(
  method: string,
  address: string,
  { json, headers, signal }: Request = {},
): Promise<T> {
  const init: RequestInit = { method, headers: { ...headers }, credentials: 'same-origin' };
  if (signal) init.signal = signal;
  if (json !== undefined) {
    init.body = JSON.stringify(json);
    init.headers = { ...headers, 'Content-Type': 'application/json' };
  }
  const response = await fetch(address, init).catch((error: unknown) => {
    throw signal?.aborted ? error : offline();
  });
  if (!response.ok) throw parseProblem(response.status, await response.text());
  return (response.status === 204 ? undefined : await response.json()) as T;
}
