import { expect, test } from 'vitest';
import { backoff, needsCheck, verdictOn, type Closing } from './closing';

const USUAL = { wasHeard: true, reachedCount: 0, hasUnsent: true };
const NEVER_HEARD = { code: 1006, wasHeard: false, hasUnsent: false };
const NOT_FOUND = { code: 'not_found', status: 404 } as const;
const OFFLINE = { code: 'offline', status: 0 } as const;

test.for<[string, Partial<Closing> & { code: number }, string]>([
  ['a restart', { code: 1012 }, 'wait, reconnect'],
  ['no network', { code: 1006, problem: OFFLINE }, 'wait, reconnect'],
  ['another generation', { code: 4409 }, 'merge, restart'],
  ['a malformed update', { code: 4400 }, 'malformed, restart'],
  ['an edit over the limit', { code: 4413 }, 'large, restart'],
  ['a file over the limit', { code: 4413, hasUnsent: false }, 'large, large'],
  ['a binary file', { code: 4415 }, 'binary, binary'],
  ['a deletion', { code: 4404 }, 'deleted, deleted'],
  ['a deletion while offline', { code: 1006, wasHeard: false, problem: NOT_FOUND }, 'deleted, deleted'],
  ['a revocation', { code: 4403, problem: { code: 'denied', status: 403 } }, 'denied, denied'],
  ['a revocation that hides the file', { code: 4403, problem: NOT_FOUND }, 'denied, denied'],
  ['a lesser role', { code: 4403, reachedCount: 1 }, 'wait, reconnect'],
  ['an expired session', { code: 4403, problem: { code: 'sign_in_needed', status: 401 } }, 'wait, reconnect'],
  ['a server without the route', { ...NEVER_HEARD, problem: NOT_FOUND }, 'wait, unavailable'],
  ['one refused socket', { ...NEVER_HEARD, reachedCount: 1 }, 'wait, reconnect'],
  ['a proxy that blocks sockets', { ...NEVER_HEARD, reachedCount: 2 }, 'merge, unavailable'],
  ['refused sockets after one that worked', { code: 1006, reachedCount: 9 }, 'wait, reconnect'],
])('%s', ([, closing, wanted]) => {
  const { edits = 'wait', next } = verdictOn({ ...USUAL, ...closing });
  expect(`${edits}, ${next}`).toBe(wanted);
  if (closing.problem) expect(needsCheck(closing.code)).toBe(true);
});

test('the wait doubles up to a limit', () => {
  expect([0, 1, 2, 6, 5000].map((count) => backoff(count, 0.5))).toEqual([100, 200, 400, 5000, 5000]);
});
