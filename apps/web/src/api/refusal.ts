import { formatSize, quoted } from '../text/text';
import { t, type Words } from '../words/words';
import { nameOfHolder } from './holders';
import type { ProblemDocument } from './problem';
import type { Reason } from './schema';

export const USED_UP = 'This link has reached its download limit. Contact the sender.';

export const IS_PAUSED = /^this link is paused/;

export const NEEDS_CODES = /^your organisation requires two-factor authentication: /;

/**
 * Errors that are more specific than their code. `name` captures a path, `who` a login and `…Size` a number of
 * bytes. The first match wins, and paths come first because they may contain any words.
 */
const DETAILS: [RegExp, Words][] = [
  [
    / is locked by (?<who>\S+): ask them to unlock it[^:/]*$/,
    '{who} has locked this. Ask them to unlock it.',
  ],
  [
    / is locked by (?<who>\S+): wait until they close it[^:/]*$/,
    '{who} has this open in a program. Wait until they close it.',
  ],
  [
    /^(?<name>\/.*) is being edited, .* waiting for room/s,
    'The latest changes to {name} are not in the file yet. Free up space, and try again.',
  ],
  [/^(?<name>\/.*?[^/]) (already )?exists/s, '{name} already exists. Choose another name.'],
  [
    /^(the (directory|folder) )?(?<name>\/.*[^/]) does not exist/s,
    '{name} does not exist or has been removed.',
  ],
  [
    /^another entry is now at (?<name>\/.+): /s,
    'Something else is now called {name}. Rename or move it first.',
  ],
  [/^(?<name>\/.+) is a directory/s, '{name} is a folder. Choose another name.'],
  [/^(?<name>\/.+) is a file, not a directory/s, '{name} is a file, not a folder.'],
  [/^\/.+ cannot be (moved|copied) into itself/s, 'A folder cannot be put inside itself.'],
  [
    /^(?<name>\/.+) is a shared folder, and its members/s,
    '{name} is a shared folder and cannot be moved there.',
  ],
  [/^(path|name) .* is longer than|^paths? (of|below) /s, 'This name is too long. Choose a shorter one.'],
  [
    /^(path|name) .* (is a relative reference|contains a NUL byte|is empty)$/s,
    'This name is not allowed. Choose another.',
  ],
  [/^this link has ended: create a new/, 'This link has expired. Create a new one.'],
  [/^this folder's owner has no room/, 'There is no room for this. Tell the person who sent you the link.'],
  [/^this link may not /, 'This link does not allow that. Ask the sender.'],
  [/^you have this file already/, 'You already have access to this file.'],
  [
    /^this address belongs to another account/,
    'This address belongs to another account. Enter a different one.',
  ],
  [/^the folder (?<name>.+) is closed to you/s, 'You have no access to {name}. Ask its owner to delete it.'],
  [/^the folder that this was meant for is gone/, 'Its folder is gone. Add it to another one.'],
  [/^this shared folder has moved/, 'This folder has moved to another owner. Look for it under “Shared”.'],
  [/^this shared folder was deleted/, 'This folder was deleted. Ask its owner to restore it.'],
  [/^what this link led to was deleted/, 'What this link led to was deleted. Ask the sender.'],
  [/^history does not reach back/, 'The history does not go back that far. Choose a later time.'],
  [/^that time is in the future/, 'This time is in the future. Choose an earlier one.'],
  [
    /^more than \d+ changes were made since/,
    'Too much has changed since then. Choose a later time, or ask an administrator.',
  ],
  [/^another rewind of these files is running/, 'Another rewind is running. Wait until it has finished.'],
  [/^the alarm is about this device/, 'This alarm is about this browser. Dismiss it on another device.'],
  [/ is on hold: /, 'Nothing here can be deleted forever while it is on hold.'],
  [
    / cannot be restored to .* in another shared folder/s,
    'This cannot be restored there. Restore it to another folder, then move it.',
  ],
  [
    /this would remove the last administrator/,
    'This would remove the last administrator. Appoint another one first.',
  ],
  [
    /^you would be signed out before the end/,
    'You cannot do this to your own account. Ask another administrator.',
  ],
  [
    /^(?<who>\S+) (cannot take over|is not a member who can sign in)/,
    '{who} cannot take over. Choose a member who can sign in.',
  ],
  [
    / cannot be erased while data is held/,
    'This account cannot be erased while its data is held. Lift the hold, or wait until its retention ends.',
  ],
  [/^somebody else signs in as /, 'Somebody else signs in with this name. Choose another.'],
  [
    / comes? from \S+.*: (change|rename) (it|them) there$/,
    'This comes from your directory. Change it there.',
  ],
  [
    /^the team folder stands, but lacks a member/,
    'The team folder was created, but not everybody could be added. Open it and check its members.',
  ],
  [
    /^the account has no confirmed email address/,
    'This account has no confirmed email address. Add or confirm one first.',
  ],
  [
    /^somebody has changed the rules meanwhile/,
    'Somebody else has changed the rules meanwhile. Close this to see them, and make your change again.',
  ],
  [
    /^nobody could sign in, since single sign-on/,
    'Single sign-on is not set up, so nobody could sign in. Set it up first.',
  ],
  [
    /^this would lock out every administrator/,
    'This would lock out every administrator. Let one of them use single sign-on first, or exempt their group.',
  ],
  [
    /^the list has more than (?<most>\d+) people/,
    'This list has more than {most} people. Split it, or import it with the command line.',
  ],
  [
    /^this looks like a mass removal/,
    'This would disable so many people that nothing was changed. If that is right, allow removals under “Directory”.',
  ],
  [/^this service sends no digests/, 'This server cannot send a daily email. Ask an administrator.'],
  [
    /^your organisation does not allow you public links/,
    'Your organisation does not allow you to make public links. Share with people instead.',
  ],
  [
    /^your organisation requires a password for public/,
    'Your organisation requires a password for public links. Set one.',
  ],
  [
    /^your organisation lets a public link last (?<days>\d+)/,
    'Your organisation limits how many days a public link lasts: {days}. Choose an earlier end, or make a new link.',
  ],
  [
    /^your organisation does not allow you to invite/,
    'Your organisation does not allow you to invite guests. Ask an administrator.',
  ],
  [
    /^your organisation allows only single sign-on/,
    'Your organisation allows only single sign-on. Choose “Sign in with your organisation”.',
  ],
  [NEEDS_CODES, 'Your organisation requires two-factor authentication. Set it up first.'],
  [
    /^your organisation requires two-factor authentication, so/,
    'Your organisation requires two-factor authentication, so it stays on.',
  ],
  [/^wrong name or password/, 'Incorrect username or password.'],
  [/^the old password is wrong/, 'Your current password is incorrect.'],
  [/^somebody else knows the temporary/, 'This is the temporary password. Choose one of your own.'],
  [/^a password must have .* has \d{3}/, 'This password is too long. Choose a shorter one.'],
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
  [/^there is no (account|group) (?<who>[^\s:]+)/, 'No one called {who} was found. Check the spelling.'],
  [
    /^there is no (user|person|.* in (tenant|this organisation))|is not NAME, user\/NAME/,
    'No one with this name was found. Check the spelling.',
  ],
  [/^this link (asks for|has) a password/, 'This link requires a password.'],
  [/link has (ended|expired)/, 'This link has expired. Ask the sender for a new one.'],
  [IS_PAUSED, 'This link is paused. Ask the sender to resume it.'],
  [/reached its download limit/, USED_UP],
  [/^this link is incomplete/, 'This link is incomplete. Copy the whole address.'],
  [/ may not look into /, 'You do not have access to this folder. Ask its owner for access.'],
  [/^invitations are disabled/, 'Only administrators can invite people. Ask one to create the account.'],
  [/is not a valid email address/, 'This is not a valid email address.'],
  [
    /^cross-site requests/,
    'The server does not recognise this address as its own. Behind a proxy, an administrator must set web.address.',
  ],
  [
    /the quota leaves (?<freeSize>\d+) bytes, and this needs (?<neededSize>\d+)/,
    'The quota leaves {freeSize}, and this needs {neededSize}. Free up space or ask an administrator for more.',
  ],
  [/a group cannot contain itself/, 'A group cannot contain itself.'],
  [/^\S+ was permanently deleted/, 'This account was permanently deleted. Create a new one.'],
  [/^\S+ has \d+ links/, 'You have too many links. Remove some under “My links”.'],
  [
    /^\S+ has \d+ devices and tokens/,
    'You have too many devices, keys and tokens. Remove some under “Account”.',
  ],
  [/^\d+ users and groups have access/, 'Too many people have access. Share with a group instead.'],
  [/^\d+ versions of .* are pinned/s, 'Too many versions are kept forever. Release one first.'],
  [/^a pin label must be/, 'This name is too long. Choose a shorter one.'],
  [
    /^it has a quota, which would not cover/,
    'A storage limit prevents sharing this folder. Ask an administrator.',
  ],
];

/** The advice shown for each API error code. */
const CODES: Record<Reason, Words> = {
  sign_in_needed: 'You are signed out. Sign in again.',
  wrong_password: 'Incorrect password.',
  code_needed: 'This account also requires a verification code.',
  denied: 'You do not have permission to do that. Ask the folder owner or an administrator.',
  unconfirmed: 'This person has not confirmed their email address yet.',
  not_found: 'This item does not exist or has been removed.',
  exists: 'This name is already in use. Choose another.',
  conflict: 'This conflicts with the current state. Check for changes and try again.',
  changed: 'Someone else has changed this in the meantime. Review the latest version.',
  locked: 'Somebody has locked this. Try again later.',
  invalid: 'The server could not process this request. Check what you entered.',
  too_large: 'This request is too large or has too many items.',
  no_room: 'Not enough storage. Free up space or ask an administrator for more.',
  busy: 'The server is busy. Try again in a moment.',
  unavailable: 'The server is temporarily unavailable. Try again soon.',
  internal: 'Something went wrong on the server. Try again, or tell an administrator.',
};

/** Puts an error in the user's terms and language. The server's own text is meant for programmers. */
export function explain({ code, title, detail, is_access_ended }: ProblemDocument): string {
  if (!(code in CODES)) return detail || title;
  for (const [pattern, words] of DETAILS) {
    const found = pattern.exec(detail);
    if (found === null) continue;
    const values = Object.entries(found.groups ?? {}).map(
      ([key, text]) => [key, present(key, text)] as const,
    );
    return t(words, Object.fromEntries(values));
  }
  if (is_access_ended) return t('You do not have access to this folder. Ask its owner for access.');
  return t(CODES[code as Reason]);
}

function present(key: string, text: string): string {
  const holder = key === 'who' ? nameOfHolder(text) : undefined;
  if (holder !== undefined) return quoted(holder);
  if (key === 'name' || key === 'who') return quoted(text.split('/').at(-1) ?? '');
  return key.endsWith('Size') ? formatSize(Number(text)) : text;
}
