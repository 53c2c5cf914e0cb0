/** The server's refusals name a lock's holder by login, and people know each other by name. */
import { BASE } from '../places/base';
import type { People } from './schema';

/** A refusal does not wait longer for its wording. */
const LOOKUP_TIME_MAX = 3000;

const names = new Map<string, string>();

/** Looks up the holders that an answer names, before its refusals are put into words. */
export async function learnHolders(answer: string): Promise<void> {
  const named = [...answer.matchAll(/ is locked by ([\w.@+-]+):/g)].map(([, login = '']) => login);
  const logins = [...new Set(named)].filter((login) => !names.has(login)).join(',');
  if (logins === '') return;
  try {
    const address = `${BASE}/api/v1/people?${new URLSearchParams({ logins })}`;
    const response = await fetch(address, { signal: AbortSignal.timeout(LOOKUP_TIME_MAX) });
    for (const { login, name } of ((await response.json()) as People).people)
      if (name) names.set(login, name);
  } catch {
    // The login will do.
  }
}

export function nameOfHolder(login: string): string | undefined {
  return names.get(login);
}
