import { expect, test } from 'vitest';
import { toProblem } from './problem';
import { REASON_FIELDS } from './reason-table';
import { explain, REASONS, type ReasonId } from './refusal';
import type { Reason } from './schema';

test('every reason of the server has a sentence, which names only its fields', () => {
  expect(Object.keys(REASONS)).toEqual(Object.keys(REASON_FIELDS));
  for (const [id, fields] of Object.entries<readonly string[]>(REASON_FIELDS)) {
    const named = [...REASONS[id as ReasonId].matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
    expect([...fields, 'cause'], id).toEqual(expect.arrayContaining(named));
  }
});

test.each<[Reason, Record<string, string> | undefined, string]>([
  ['denied', { id: 'no_access' }, 'You do not have access'],
  ['denied', { id: 'closed', path: 'Pay' }, 'no access to “Pay”.'],
  ['exists', { id: 'name_taken', path: '/Plans/Photos' }, '“Photos” already exists.'],
  ['not_found', { id: 'unknown_name', who: 'crew' }, 'No one called “crew” was found.'],
  ['not_found', { id: 'missing', path: '/Plans/10:30 {who}' }, '“10:30 {who}” does not exist'],
  ['invalid', { id: 'password_too_short', least: '8' }, 'Passwords must be at least 8 characters.'],
  ['no_room', { id: 'quota_short', free_size: '2000000', needed_size: '6000000000' }, '2 MB, and this'],
  ['no_room', { id: 'metadata_full' }, 'too many files, folders'],
  ['no_room', { id: 'partly_copied', path: '/a' }, 'before you try again. Not enough storage.'],
  ['denied', { id: 'copied_without_closed', path: '/a/hr' }, 'The rest was copied.'],
  ['not_found', { id: 'missing', path: '/' }, 'This item does not exist'],
  ['not_found', { id: 'of_a_later_release' }, 'This item does not exist'],
  ['invalid', undefined, 'could not process'],
])('%s: %j', (code, reason, sentence) => {
  const detail = 'namespace 4129: this link has expired';
  const text = explain({ code, reason, detail, title: '', status: 400 });
  expect(text).toContain(sentence);
  expect(text).not.toMatch(/namespace|expired/);
});

test('a page in place of JSON does not show the parser error', async () => {
  const problem = await new Response('<html>').json().then(() => undefined, toProblem);
  expect(problem?.message).toBe('The server sent an unexpected response. Reload the page.');
});
