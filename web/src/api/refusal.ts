import { quoted } from '../text/text';
import { language, t, type Words } from '../words/words';
import type { Reason } from './schema';
import type { ProblemDocument } from './types';

/** Errors that are more specific than their code. `name` captures a path or name. The first match wins. */
const DETAILS: [RegExp, Words][] = [
  [/^wrong name or password/, 'The name or the password is wrong.'],
  [/^the old password is wrong/, 'The current password is wrong.'],
  [/^a password has (?<least>\d+) to/, 'A password has at least {least} characters.'],
  [/^too many wrong passwords: try again in (?<seconds>\d+) s/, 'Too many tries. Go on in {seconds} s.'],
  [/^too many wrong passwords/, 'Too many tries. Go on in a minute.'],
  [/^the account .* is disabled/, 'This account is switched off. Ask an administrator.'],
  [/^wrong code/, 'This code is wrong. Look at the authenticator and the clock again.'],
  [/^the code was used already/, 'This code was used already. Wait for the next one.'],
  [
    /names are never given twice/,
    'Somebody has or had this name, and names are never given twice. Choose another.',
  ],
  [
    /of a-z 0-9 - _ \. @ \+/,
    'A name has only small letters, digits and - _ . @ +, and begins with a letter or digit.',
  ],
  [
    /^there is no (account|user|person|group|.* in tenant)/,
    'Nobody here has this name. Look at how it is written.',
  ],
  [/^this link (asks for|has) a password/, 'This link asks for a password.'],
  [/link has ended/, 'This link has ended. Ask whoever gave it to you for another.'],
  [
    /downloaded as often as it may be/,
    'This was downloaded as often as it may be. Ask whoever gave you the link.',
  ],
  [/^(?<name>.+?) (already )?exists/, '{name} exists already. Choose another name.'],
  [/^(?<name>[^:]+) does not exist/, '{name} does not exist, or not any more.'],
];

/** What to do about each code of the API. */
const CODES: Record<Reason, Words> = {
  sign_in_needed: 'You are signed out. Sign in again.',
  wrong_password: 'This password is wrong.',
  code_needed: 'This account asks for a code as well.',
  denied: 'You may not do that. Ask whoever the folder belongs to, or an administrator.',
  not_found: 'This does not exist, or not any more.',
  exists: 'Something has this name already. Choose another.',
  conflict: 'This does not fit what is there now. Look at it again, then try once more.',
  changed: 'Somebody else has changed this meanwhile. Look at it again.',
  invalid: 'The server cannot do this as it was asked. Check what you have typed.',
  too_large: 'This is too large, or too much at once.',
  no_room: 'There is no room left. Remove something, or ask an administrator for more.',
  busy: 'The server has too much to do. Try again in a moment.',
  unavailable: 'The server cannot do this at the moment. Try again soon.',
  internal: 'Something went wrong on the server. Try again, or tell an administrator.',
};

/** Localizes an error. English users see the server's message unchanged. */
export function explain({ code, title, detail }: ProblemDocument): string {
  if (language() === 'en' || !(code in CODES)) return detail || title;
  for (const [pattern, words] of DETAILS) {
    const found = pattern.exec(detail);
    if (found === null) continue;
    const { name = '', ...values } = found.groups ?? {};
    return t(words, { ...values, name: quoted(name.split('/').at(-1) ?? '') });
  }
  return t(CODES[code as Reason]);
}
