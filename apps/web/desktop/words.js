/** Sizes, times and states in words. */
/** @import { Folder, Guard } from './types' */

const UNITS = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];

/** @param {number} bytes */
export function size(bytes) {
  let [value, unit] = [bytes, 0];
  while (value >= 999.5 && unit < UNITS.length - 1) [value, unit] = [value / 1000, unit + 1];
  return `${value.toFixed(unit === 0 || value >= 99.95 ? 0 : 1)} ${UNITS[unit] ?? ''}`;
}

/** @param {number} seconds */
export function span(seconds) {
  if (seconds < 90) return `${Math.max(1, seconds)} s`;
  return seconds < 5400 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

/** @param {number} ms */
export function moment(ms) {
  const date = new Date(ms);
  const isToday = date.toDateString() === new Date().toDateString();
  return date.toLocaleString(undefined, { dateStyle: isToday ? undefined : 'medium', timeStyle: 'short' });
}

/**
 * @param {number} count
 * @param {string} noun
 */
export function counted(count, noun) {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

/**
 * A message of the daemon as a sentence. One that starts with a path or an address keeps its case.
 * @param {string} message
 */
export function sentence(message) {
  const text = message
    .replace(
      /the quota leaves (\d+) bytes, and this needs (\d+)/,
      (_, free, needed) => `the quota leaves ${size(Number(free))}, and this needs ${size(Number(needed))}`,
    )
    .replace('sign in with --ca-file', 'choose its file under “More options”')
    .replace(/^[a-z]+(?=[ :,] ?[^/])/, (word) => word.charAt(0).toUpperCase() + word.slice(1));
  return /[.?!]$/.test(text) ? text : `${text}.`;
}

/**
 * The most urgent thing to say about some folders. Only the last line may claim that they are synced.
 * @param {Folder[]} folders
 * @returns {{ mood: 'attention' | 'offline' | 'paused' | 'syncing' | 'synced', text: string }}
 */
export function summary(folders) {
  /** @param {Folder['state']} state */
  const any = (state) => folders.some((folder) => folder.state === state);
  /** @param {'pending' | 'held' | 'open_conflicts' | 'is_denied' | 'is_over_quota'} field */
  const sum = (field) => folders.reduce((all, folder) => all + Number(folder[field]), 0);
  const [pending, held, conflicts] = [sum('pending'), sum('held'), sum('open_conflicts')];
  if (folders.some(({ alarms }) => alarms.length > 0))
    return { mood: 'attention', text: 'Your files may be under attack' };
  if (folders.some(({ guard }) => guard)) return { mood: 'attention', text: 'Waiting for your answer' };
  if (sum('is_denied') > 0) return { mood: 'attention', text: 'Signed out, or no access' };
  if (sum('is_over_quota') > 0) return { mood: 'attention', text: 'Storage is full' };
  if (any('attention')) return { mood: 'attention', text: 'Some files are not synced' };
  if (any('offline')) return { mood: 'offline', text: 'Offline' };
  if (held > 0 && held === pending) return { mood: 'paused', text: `${counted(held, 'large file')} waiting` };
  if (any('syncing'))
    return { mood: 'syncing', text: pending > 0 ? `Syncing, ${counted(pending, 'item')} left` : 'Syncing' };
  if (any('starting')) return { mood: 'syncing', text: 'Looking for changes' };
  if (conflicts > 0) return { mood: 'attention', text: `${counted(conflicts, 'conflict')} to resolve` };
  const isSynced = folders.length > 0 && folders.every(({ state }) => state === 'synced');
  if (!isSynced) return { mood: 'paused', text: any('synced') ? 'Partly paused' : 'Paused' };
  return { mood: 'synced', text: 'Up to date' };
}

export const ACTIVITY = {
  uploaded: 'Uploaded',
  downloaded: 'Downloaded',
  moved: 'Moved here',
  'deleted-here': 'Deleted on this computer',
  'deleted-in-cluster': 'Deleted on the server',
  merged: 'Two edits merged',
  conflict: 'In conflict',
  'kept-both': 'Kept beside the server’s file',
  'sharing-ended': 'Moved here, which ended links or shares',
  'sharing-unknown': 'Moved here, which ends any links and shares that others had made',
  'set-aside': 'Renamed, since somebody else wrote this Git hook or setting',
  'access-ended': 'Removed from this computer, since your access has ended',
  unsent: 'Not sent, and only on this computer',
  'kept-apart': 'Kept apart from the shared folder of the same name',
};

const MISMATCHES = {
  'folder-restored': 'This folder was copied or restored from a backup',
  'machine-cloned': 'Another computer synced this folder last',
  'other-remote': 'This folder was last synced with another account, or another folder on the server',
  'remote-missing': 'This folder was removed or replaced on the server',
  'cluster-restored': 'The server was restored from a backup',
};

/**
 * What a guard has noticed, and the labels of its answers. Only some guards can be answered by deleting.
 * @param {Guard} guard
 * @returns {{ title: string, text: string, restore: string, remove?: string }}
 */
export function guardWords(guard) {
  if (guard === 'folder-missing') {
    return {
      title: 'This folder is missing',
      text: 'If it is on another disk, connect that disk, and sync continues by itself.',
      restore: 'Download it again',
    };
  }
  if (typeof guard === 'string') {
    return {
      title: MISMATCHES[guard],
      text: 'Sync has stopped. Combining this folder with the server’s files deletes nothing on the server, and none of your changes.',
      restore: 'Combine both sides',
    };
  }
  if ('mass-deletion' in guard) {
    return {
      title: `${counted(guard['mass-deletion'].count, 'file')} have vanished from this folder`,
      text: 'They are still on the server and on your other devices. If a whole team folder or received folder has vanished, deleting only takes it out of your own files.',
      restore: 'Bring them back',
      remove: 'Delete them everywhere',
    };
  }
  if ('mass-emptying' in guard) {
    return {
      title: `${counted(guard['mass-emptying'].count, 'file')} have lost all their content`,
      text: 'They are still intact on the server and on your other devices.',
      restore: 'Bring their content back',
      remove: 'Empty them everywhere',
    };
  }
  return {
    title: `“${guard['replaced-by-link'].path}” was replaced by a link`,
    text: 'Sync does not follow links, so the folder’s files would be deleted everywhere.',
    restore: 'Bring the folder back',
    remove: 'Delete its files everywhere',
  };
}
