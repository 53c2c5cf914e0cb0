/** Decides what follows the end of a live document's connection. */
import type { Problem } from '../api/problem';

/** Why a file cannot be edited live. `unavailable` means that it can still be read and saved as a whole. */
export type Ending = 'deleted' | 'denied' | 'large' | 'binary' | 'unavailable';

/** Why the server does not take some edits. */
export type Refusal = Exclude<Ending, 'unavailable'> | 'malformed';

export interface Closing {
  code: number;
  /** The error of a plain request to the same address, if `needsCheck`. */
  problem?: Pick<Problem, 'code' | 'status'>;
  /** Whether the server was ever heard on a WebSocket, and else how often a plain request reached it. */
  wasHeard: boolean;
  reachedCount: number;
  hasUnsent: boolean;
}

export interface Verdict {
  /** What becomes of unacknowledged edits, if they cannot wait for the next connection. */
  edits?: 'merge' | Refusal;
  /** `restart` connects with an empty document. */
  next: 'reconnect' | 'restart' | Ending;
}

/** One failure may be a server that was just starting. */
const BLOCKED_COUNT = 2;

/** Whether the close code leaves the cause open. Access also ends with a session, until the user signs in. */
export function needsCheck(code: number): boolean {
  return ![1012, 4400, 4404, 4409, 4413, 4415].includes(code);
}

export function verdictOn({ code, problem, wasHeard, reachedCount, hasUnsent }: Closing): Verdict {
  const end = (next: Exclude<Ending, 'unavailable'>) => ({ edits: next, next });
  if (code === 4409) return { edits: 'merge', next: 'restart' };
  if (code === 4400) return { edits: 'malformed', next: 'restart' };
  if (code === 4413) return { edits: 'large', next: hasUnsent ? 'restart' : 'large' };
  if (code === 4404) return end('deleted');
  if (code === 4415 || problem?.status === 415) return end('binary');
  if (problem?.code === 'too_large') return end('large');
  if (problem?.code === 'denied') return end('denied');
  if (problem?.status === 404 || problem?.status === 405) {
    if (code === 4403) return end('denied');
    // A server that lacks the route answers like this too.
    return wasHeard || hasUnsent ? end('deleted') : { next: 'unavailable' };
  }
  const isBlocked = problem === undefined && !wasHeard && reachedCount >= BLOCKED_COUNT;
  return isBlocked ? { edits: 'merge', next: 'unavailable' } : { next: 'reconnect' };
}

/** The milliseconds to wait after some failures in a row. `chance`, from 0 to 1, spreads the clients out. */
export function backoff(failureCount: number, chance: number): number {
  return Math.min(100 * 2 ** failureCount, 5000) * (0.5 + chance);
}
