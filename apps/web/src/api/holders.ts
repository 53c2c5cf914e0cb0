/** The server's refusals name a lock's holder by login, and people know each other by name. */
import { BASE } from '../places/base';
import type { People, Problem } from './schema';

/** A refusal does not wait longer for its wording. */
const LOOKUP_TIME_MAX = 3000;

const names = new Map<string, string>();

interface Refusal {
  code?: string;
  reason?: Problem['reason'];
}

/** Looks up the holders that refusals name, before those are put into words. */
export async function learnHolders(refusals: readonly (Refusal | null | undefined)[]): Promise<void> {
  const named = refusals.flatMap((each) => (each?.code === 'locked' ? (each.reason?.who ?? []) : []));
  // A holder such as `admin/ann` has no account.
  const logins = [...new Set(named)].filter((who) => !names.has(who) && !who.includes('/')).join(',');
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
