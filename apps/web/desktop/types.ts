/** The JSON of `desktop/daemon/src/page/app.rs`. Times are milliseconds since 1970, and rates bytes per second. */

export interface State {
  digest: string;
  /** `null` while nobody is signed in. */
  account: Account | null;
  sign_in: SignIn;
  folders: Folder[];
  /** The app's mount, which reports as a folder does. */
  mount: Folder | null;
  limits: Limits;
}

/** Has either an `error`, or the other fields. */
export interface Account {
  login?: string | null;
  /** The web app's address. */
  web?: string | null;
  /** How the server is reached. */
  path?: string;
  error?: string;
  is_transient?: boolean;
}

export type SignIn =
  | { stage: 'none' }
  | { stage: 'waiting'; url: string; code: string }
  | { stage: 'approved'; login: string }
  | { stage: 'failed'; message: string };

export interface Folder {
  dir: string;
  remote: string;
  state: 'starting' | 'syncing' | 'synced' | 'paused' | 'offline' | 'attention';
  pending: number;
  held: number;
  open_conflicts: number;
  transfers: Transfer[];
  problems: { path: string; message: string }[];
  problem_count: number;
  guard: Guard | null;
  alarms: Alarm[];
  locks: Lock[];
  error: string | null;
  is_denied: boolean;
  is_over_quota: boolean;
  excluded: string[];
  recent: Change[];
}

export interface Alarm {
  device: string;
  text: string;
  since: number;
  needs_other_device: boolean;
}

export interface Lock {
  path: string;
  holder: string;
  keeps_out: boolean;
}

export interface Transfer {
  path: string;
  size: number;
  done: number;
  is_upload: boolean;
  seconds_left: number | null;
}

export interface Change {
  time: number;
  path: string;
  kind:
    | 'uploaded'
    | 'downloaded'
    | 'moved'
    | 'deleted-here'
    | 'deleted-in-cluster'
    | 'merged'
    | 'conflict'
    | 'kept-both'
    | 'sharing-ended'
    | 'sharing-unknown'
    | 'set-aside'
    | 'access-ended'
    | 'unsent'
    | 'kept-apart';
}

export type Guard =
  | 'folder-missing'
  | 'folder-restored'
  | 'machine-cloned'
  | 'other-remote'
  | 'remote-missing'
  | 'cluster-restored'
  | { 'mass-deletion': { count: number } }
  | { 'mass-emptying': { count: number } }
  | { 'replaced-by-link': { path: string } };

export interface Limits {
  upload: number | null;
  download: number | null;
  metered: boolean;
  battery: boolean;
}

/** A setting is `null` if it cannot be offered here. */
export interface Machine {
  device: string;
  dir: string | null;
  is_autostart: boolean | null;
  has_menu: boolean | null;
  can_mount: boolean;
  version: string;
}

export interface ListedDir {
  name: string;
  size: number | null;
}

export interface Side {
  size: number;
  time_ms: number;
}

export interface Conflict {
  id: string;
  path: string;
  /** `null` outside this computer's folders. */
  local: string | null;
  device: string;
  mine: Side;
  theirs: Side | null;
}

export type KeptSide = 'mine' | 'theirs' | 'both';

type Nothing = Record<string, never>;

/** The fields and the result of each action. */
export interface Actions {
  state: [{ seen?: string }, State];
  machine: [Nothing, Machine];
  'set-autostart': [{ is_on: boolean }, null];
  'set-menu': [{ is_on: boolean }, null];
  'sign-in': [{ address: string; device: string; authority?: string }, null];
  'confirm-sign-in': [{ login: string }, null];
  'cancel-sign-in': [Nothing, null];
  'sign-out': [Nothing, null];
  'newer-version': [Nothing, string | null];
  'set-mount': [{ dir?: string }, null];
  move: [{ dir: string; to: string }, null];
  'dismiss-alarm': [{ device: string }, null];
  list: [{ dir?: string; path: string }, { dirs: ListedDir[]; more: number }];
  add: [{ dir: string; remote: string; excluded: string[] }, null];
  remove: [{ dir: string }, null];
  open: [{ dir: string }, null];
  pause: [{ dir?: string }, null];
  resume: [{ dir?: string }, null];
  answer: [{ dir: string; guard: Guard; answer: 'restore' | 'delete' }, null];
  exclude: [{ dir: string; path: string; is_excluded: boolean }, null];
  limit: [{ limits: Limits }, null];
  conflicts: [Nothing, Conflict[]];
  resolve: [{ id: string; keep: KeptSide }, null];
  quit: [Nothing, null];
}
