import { quoted } from '../text/text';
import { language, t, type Words } from '../words/words';
import type { ProblemDocument } from './problem';
import type { Reason } from './schema';

/** Errors that are more specific than their code. `name` captures a path or name. The first match wins. */
const DETAILS: [RegExp, Words][] = [
  [/^wrong name or password/, 'Incorrect username or password.'],
  [/^the old password is wrong/, 'Your current password is incorrect.'],
  [/^a password (has|must have) (?<least>\d+) to/, 'Passwords must be at least {least} characters.'],
  [
    /^too many wrong passwords: try again in (?<seconds>\d+) s/,
    'Too many attempts. Try again in {seconds} s.',
  ],
  [/^too many wrong passwords/, 'Too many attempts. Try again in a minute.'],
  [/^the account .* is disabled/, 'This account is disabled. Contact an administrator.'],
  [/^wrong code/, 'Incorrect code. Check your authenticator app and the time on your device.'],
  [/^the code was used already/, 'This code has already been used. Wait for the next one.'],
  [/names are never given twice/, 'This name is taken or was used before. Choose another.'],
  [
    /of a-z 0-9 - _ \. @ \+/,
    'Names must start with a letter or digit and contain only lowercase letters, digits and - _ . @ +.',
  ],
  [
    /^there is no (account|user|person|group|.* in tenant)/,
    'No one with this name was found. Check the spelling.',
  ],
  [/^this link (asks for|has) a password/, 'This link requires a password.'],
  [/link has (ended|expired)/, 'This link has expired. Ask the sender for a new one.'],
  [/reached its download limit/, 'This link has reached its download limit. Contact the sender.'],
  [/^(?<name>.+?) (already )?exists/, '{name} already exists. Choose another name.'],
  [/^(?<name>[^:]+) does not exist/, '{name} does not exist or has been removed.'],
];

/** The advice shown for each API error code. */
const CODES: Record<Reason, Words> = {
  sign_in_needed: 'You are signed out. Sign in again.',
  wrong_password: 'Incorrect password.',
  code_needed: 'This account also requires a verification code.',
  denied: 'You do not have permission to do that. Ask the folder owner or an administrator.',
  not_found: 'This item does not exist or has been removed.',
  exists: 'This name is already in use. Choose another.',
  conflict: 'This conflicts with the current state. Check for changes and try again.',
  changed: 'Someone else has changed this in the meantime. Review the latest version.',
  invalid: 'The server could not process this request. Check what you entered.',
  too_large: 'This request is too large or has too many items.',
  no_room: 'Not enough storage. Free up space or ask an administrator for more.',
  busy: 'The server is busy. Try again in a moment.',
  unavailable: 'The server is temporarily unavailable. Try again soon.',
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
