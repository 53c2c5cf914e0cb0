import { formatSize, quoted } from '../text/text';
import { t, type Words } from '../words/words';
import { nameOfHolder } from './holders';
import type { ProblemDocument } from './problem';
import type { REASON_FIELDS } from './reason-table';
import type { Reason } from './schema';

export type ReasonId = keyof typeof REASON_FIELDS;

/**
 * The advice shown for each reason, which is more specific than a code. It may name the reason's fields.
 * Where a reason says how far a change came, `{cause}` is the advice for its code.
 */
export const REASONS: Record<ReasonId, Words> = {
  missing: '{path} does not exist or has been removed.',
  name_taken: '{path} already exists. Choose another name.',
  place_taken: 'Something else is now called {path}. Rename or move it first.',
  is_folder: '{path} is a folder. Choose another name.',
  is_file: '{path} is a file, not a folder.',
  into_itself: 'A folder cannot be put inside itself.',
  name_too_long: 'This name is too long. Choose a shorter one.',
  name_not_allowed: 'This name is not allowed. Choose another.',
  locked: '{who} has locked this. Ask them to unlock it.',
  open_in_program: '{who} has this open in a program. Wait until they close it.',
  being_edited:
    '{path} has changes that are not in the file yet. Wait until the typing has stopped, or free up space.',
  quota_short:
    'The quota leaves {free_size}, and this needs {needed_size}. Free up space or ask an administrator for more.',
  history_full:
    'Old versions and the trash have reached their limit. Delete some forever, and ask an administrator to release them or to raise the storage limit.',
  metadata_full:
    'There are too many files, folders, versions and comments for the storage limit. Delete some forever, and ask an administrator to release them or to raise the limit.',
  too_much_unfinished:
    'Too many uploads were begun and not finished. Try again tomorrow, or ask an administrator to raise the storage limit.',
  too_many_at_once: 'The storage limit does not allow so many changes at once. Choose fewer items.',
  upload_folder_gone: 'Its folder is gone. Add it to another one.',
  no_preview: 'There is no preview of this file: {why}',
  partly_copied: '{path} was only partly copied. Delete that copy before you try again. {cause}',
  copied_without_closed:
    'The copy lacks the folders that are closed to you, such as {path}. The rest was copied.',
  move_interrupted: 'The move was interrupted, and may have left a copy in the target folder. {cause}',
  moved_without_shares: 'It was moved, but not all of its links and members followed. Check who has access.',
  before_history: 'The history does not go back that far. Choose a later time.',
  in_future: 'This time is in the future. Choose an earlier one.',
  too_many_changes: 'Too much has changed since then. Choose a later time, or ask an administrator.',
  rewind_running: 'Another rewind is running. Wait until it has finished.',
  own_alarm: 'This alarm is about this browser. Dismiss it on another device.',
  restore_elsewhere: 'This cannot be restored there. Restore it to another folder, then move it.',
  deleted_in_closed:
    '{path} was deleted in a closed folder. Restore it into that folder, or into a closed one with no other member.',
  partly_restored: '{path} was only partly restored. Look for the rest in the trash. {cause}',
  partly_rewound: 'The rewind has begun, but not in {path}. {cause}',
  too_many_pins: 'Too many versions are kept forever. Release one first.',
  on_hold: 'Nothing here can be deleted forever while it is on hold.',
  legal_hold:
    'This is under a legal hold. It cannot be deleted forever until an administrator lifts the hold.',
  leaves_legal_hold: 'This cannot leave a folder that is under a legal hold. Copy it instead.',
  kept_by_alarm: 'An alarm keeps this. Rewind the files, or dismiss the alarm.',
  no_access: 'You do not have access to this folder. Ask its owner for access.',
  closed: 'You have no access to {path}. Ask its owner to do that.',
  folder_moved: 'This folder has moved to another owner. Look for it under “Shared”.',
  folder_deleted: 'This folder was deleted. Ask its owner to restore it.',
  has_access: 'You already have access to this file.',
  too_many_members: 'Too many people have access. Share with a group instead.',
  quota_prevents_sharing: 'A storage limit prevents sharing this folder. Ask an administrator.',
  link_forbids: 'This link does not allow that. Ask the sender.',
  link_needs_password: 'This link requires a password.',
  link_incomplete: 'This link is incomplete. Copy the whole address.',
  link_expired: 'This link has expired. Ask the sender for a new one.',
  own_link_expired: 'This link has expired. Create a new one.',
  link_paused: 'This link is paused. Ask the sender to resume it.',
  link_used_up: 'This link has reached its download limit. Contact the sender.',
  link_target_deleted: 'What this link led to was deleted. Ask the sender.',
  link_owner_full: 'There is no room for this. Tell the person who sent you the link.',
  too_many_links: 'You have too many links. Remove some under “My links”.',
  wrong_login: 'Incorrect username or password.',
  wrong_old_password: 'Your current password is incorrect.',
  temporary_password: 'This is the temporary password. Choose one of your own.',
  password_too_short: 'Passwords must be at least {least} characters.',
  password_too_long: 'This password is too long. Choose a shorter one.',
  too_many_attempts: 'Too many attempts. Try again in {seconds} s.',
  too_many_attempts_from_address: 'Too many attempts. Try again in a minute.',
  wrong_code: 'Incorrect code. Check your authenticator app and the time on your device.',
  code_used: 'This code has already been used. Wait for the next one.',
  account_disabled: 'This account is disabled. Contact an administrator.',
  too_many_devices: 'You have too many devices, keys and tokens. Remove some under “Account”.',
  foreign_origin:
    'The server does not recognise this address as its own. Behind a proxy, an administrator must set web.address.',
  unknown_name: 'No one called {who} was found. Check the spelling.',
  not_a_name: 'No one with this name was found. Check the spelling.',
  login_not_allowed:
    'Names must start with a letter or digit and contain only lowercase letters, digits and - _ . @ +.',
  login_used_before: 'This name is taken or was used before. Choose another.',
  login_taken: 'Somebody else signs in with this name. Choose another.',
  address_not_valid: 'This is not a valid email address.',
  address_taken: 'This address belongs to another account. Enter a different one.',
  mail_refused: 'The mail server has refused this email. Check the address, or ask an administrator.',
  no_confirmed_address: 'This account has no confirmed email address. Add or confirm one first.',
  no_digests: 'This server cannot send a daily email. Ask an administrator.',
  no_invitations: 'Only administrators can invite people. Ask one to create the account.',
  from_directory: 'This comes from your directory. Change it there.',
  account_deleted: 'This account was permanently deleted. Create a new one.',
  group_in_itself: 'A group cannot contain itself.',
  last_administrator: 'This would remove the last administrator. Appoint another one first.',
  own_account: 'You cannot do this to your own account. Ask another administrator.',
  unfit_successor: '{who} cannot take over. Choose a member who can sign in.',
  successor_lacks_room:
    '{who} has {free_size} left, and these files need {needed_size}. Nothing was changed. Raise the storage limit, or choose another successor.',
  hand_over_unfinished:
    '{who} is disabled, but the hand-over has stopped: {why}. Some files may have moved already. Repeat it to finish.',
  account_held:
    'This account cannot be erased while its data is held. Lift the hold, or wait until its retention ends.',
  team_lacks_member:
    'The team folder was created, but not everybody could be added. Open it and check its members.',
  team_partly_renamed:
    'The team folder was renamed, but some members still have the former name. They can rename it themselves.',
  bad_lines: 'Nothing was imported. Correct the list and try again:',
  list_too_long: 'This list has more than {most} people. Split it, or import it with the command line.',
  mass_removal:
    'This would disable so many people that nothing was changed. If that is right, allow removals under “Directory”.',
  rules_changed:
    'Somebody else has changed the rules meanwhile. Close this to see them, and make your change again.',
  no_provider: 'Single sign-on is not set up, so nobody could sign in. Set it up first.',
  administrators_locked_out:
    'This would lock out every administrator. Let one of them use single sign-on first, or exempt their group.',
  links_forbidden: 'Your organisation does not allow you to make public links. Share with people instead.',
  link_password_required: 'Your organisation requires a password for public links. Set one.',
  link_lasts_too_long:
    'Your organisation limits how many days a public link lasts: {days}. Choose an earlier end, or make a new link.',
  guests_forbidden: 'Your organisation does not allow you to invite guests. Ask an administrator.',
  provider_required: 'Your organisation allows only single sign-on. Choose “Sign in with your organisation”.',
  codes_required: 'Your organisation requires two-factor authentication. Set it up first.',
  codes_stay_on: 'Your organisation requires two-factor authentication, so it stays on.',
};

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

/** A later server may give a reason that this page does not know. */
export function isReason(id: string | undefined): id is ReasonId {
  return id !== undefined && Object.hasOwn(REASONS, id);
}

/** Puts an error in the user's terms and language. The server's own text is meant for programmers. */
export function explain({ code, title, detail, reason, is_access_ended }: ProblemDocument): string {
  if (!(code in CODES)) return detail || title;
  const cause = t(is_access_ended ? REASONS.no_access : CODES[code as Reason]);
  // The top folder has no name for a sentence.
  if (reason !== undefined && reason.path !== '/') {
    const { id, ...fields } = reason;
    const values = Object.entries(fields).map(([key, text]) => [key, present(key, text)] as const);
    if (isReason(id)) return t(REASONS[id], { cause, ...Object.fromEntries(values) });
  }
  return cause;
}

function present(key: string, text: string): string {
  const holder = key === 'who' ? nameOfHolder(text) : undefined;
  if (holder !== undefined) return quoted(holder);
  if (key === 'path' || key === 'who') return quoted(text.split('/').at(-1) ?? '');
  return key.endsWith('_size') ? formatSize(Number(text)) : text;
}
