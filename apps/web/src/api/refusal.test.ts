import { expect, test } from 'vitest';
import { toProblem } from './problem';
import { explain } from './refusal';
import type { Reason } from './schema';

test.each<[Reason, string, string]>([
  ['denied', 'user/me may not look into namespace 4129: ask its owner for access', 'You do not have access'],
  ['denied', 'the folder Pay is closed to you: ask its owner to delete it', 'no access to “Pay”.'],
  ['conflict', 'this link has ended: create a new one', 'Create a new one.'],
  ['exists', '/Plans/Photos already exists', '“Photos” already exists.'],
  ['not_found', 'namespace 4129 does not exist', 'This item does not exist'],
  ['not_found', 'the target of this link no longer exists', 'This item does not exist'],
  ['not_found', 'there is no account nobody in tenant 1', 'No one called “nobody” was found.'],
  ['not_found', 'there is no group crew: see `cloudsync group list`', 'No one called “crew” was found.'],
  ['not_found', '/Plans/10:30 link has expired does not exist', '“10:30 link has expired” does not exist'],
  [
    'invalid',
    'a password must have 8 to 1024 bytes, this one has 3',
    'Passwords must be at least 8 characters.',
  ],
  ['invalid', 'a password must have 8 to 1024 bytes, this one has 2000', 'This password is too long.'],
  ['invalid', 'invalid JSON in the request: invalid value: integer `-1`, expected u64', 'could not process'],
  ['invalid', 'path "/aaa"…: name "aaa"… is longer than 255 bytes', 'This name is too long.'],
  [
    'no_room',
    'the quota leaves 2000000 bytes, and this needs 6000000000: remove something',
    'leaves 2 MB, and this needs 6 GB.',
  ],
])('%s: %s', (code, detail, sentence) => {
  const text = explain({ code, detail, title: '', status: 400 });
  expect(text).toContain(sentence);
  expect(text).not.toMatch(/namespace|tenant|bytes|u64|`/);
});

test('a page in place of JSON does not show the parser error', async () => {
  const problem = await new Response('<html>').json().then(() => undefined, toProblem);
  expect(problem?.message).toBe('The server sent an unexpected response. Reload the page.');
});
