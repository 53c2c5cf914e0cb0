/** API request and response types. Times are milliseconds since 1970, and sizes are bytes. */

export type Kind = 'dir' | 'file' | 'link';
export type Role = 'viewer' | 'uploader' | 'commenter' | 'editor' | 'manager' | 'owner';

export interface Session {
  login: string;
  name: string;
  email: string;
  home: string;
  /** The password is temporary and must be changed first. */
  is_temporary: boolean;
  used: number;
  quota: number | null;
  /** Whether the user administers accounts, groups and quotas. */
  is_admin: boolean;
  /** Two-factor authentication is enabled. */
  has_codes: boolean;
  /** Number of unused recovery codes. */
  recovery_count: number;
}

export interface Device {
  id: string;
  name: string;
  kind: 'device' | 'token' | 'key';
  created: number;
  used: number;
  expires: number | null;
  is_this: boolean;
}

export interface Entry {
  name: string;
  /** A stable id that survives moves. */
  id: string;
  kind: Kind;
  size: number;
  modified: number;
  version: number;
  media_type: string;
  etag: string;
  /** Whether this is a shared folder with its own namespace, `ns`. */
  shared: boolean;
  ns?: string;
  /** Only in listings, once the thumbnail has been generated. */
  picture?: { thumbhash: string; width: number; height: number };
}

/** A search result. Without `ns`, the path is in the user's home. */
export interface FileMatch {
  ns?: string;
  path: string;
  entry: Entry;
  owner: string;
  /** Plain text from the file. */
  snippet: { text: string; is_match: boolean }[];
}

export interface Matches {
  hits: FileMatch[];
  more: boolean;
  /** The percentage of files indexed; `null` once indexing is complete. */
  indexing: number | null;
}

/** One side of a sync conflict, and where to download it. */
export interface ConflictSide {
  ns: string;
  path: string;
  version: number;
  size: number;
  modified: number;
}

export interface FileConflict {
  id: string;
  path: string;
  /** The device whose edit lost. */
  device: string;
  time: number;
  mine: ConflictSide;
  /** `null` if the file was deleted. */
  theirs: ConflictSide | null;
}

export type KeptSide = 'mine' | 'theirs' | 'both';

export interface Details extends Entry {
  entries?: number;
  files?: number;
  dirs?: number;
  bytes?: number;
  role: Role;
}

export interface Listing {
  /** The journal position of this state. Later states have higher numbers. */
  seq: number;
  count: number;
  entries: Entry[];
  next: string | null;
}

export type Change =
  | { op: 'mkdir'; path: string; parents?: boolean }
  /** `to_ns` is the destination namespace, if different. */
  | { op: 'move'; path: string; to: string; to_ns?: string; replace?: boolean }
  | { op: 'copy'; path: string; to: string; to_ns?: string; version?: number }
  | { op: 'remove'; path: string }
  | { op: 'restore_version'; path: string; version: number }
  | { op: 'restore_removed'; removed: number; to?: string }
  /** Pins a version under a name, or unpins it with `null`. */
  | { op: 'pin'; path: string; version?: number; name: string | null };

export interface ProblemDocument {
  title: string;
  status: number;
  code: string;
  detail: string;
  retry_after_ms?: number | null;
}

export type Outcome =
  { ok: true; id?: string; version?: number; removed?: number } | { ok: false; problem: ProblemDocument };

export interface Version {
  version: number;
  size: number;
  modified: number;
  committed: number;
  author: string;
  pin: string | null;
}

export interface Removed {
  removed: number;
  path: string;
  kind: Kind;
  size: number;
  time: number;
  by: string;
}

/** A folder shared by another user. */
export interface SharedFolder {
  ns: string;
  name: string;
  owner: string;
  role: Role;
}

export interface Grant {
  /** `bob`, or `group/design`. */
  who: string;
  role: Role;
  since: number;
  until: number | null;
}

export type LinkRole = 'viewer' | 'uploader' | 'editor';

export interface ShareLink {
  id: string;
  path: string;
  role: LinkRole;
  created: number;
  expires: number | null;
  has_password: boolean;
  /** Maximum number of downloads. */
  download_limit: number | null;
  download_count: number;
}

/** A recorded link access. */
export interface LinkUse {
  time: number;
  action: 'download' | 'upload';
  path: string;
  from: string;
}

/** A link's target, as its holder sees it. */
export interface LinkTarget {
  name: string;
  kind: Kind;
  role: LinkRole;
  owner: string;
}
