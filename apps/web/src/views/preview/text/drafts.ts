import { use } from 'react';
import { isSame, type Place } from '../../../places/place';
import { DRAFT_PREFIX } from '../../../state/leftovers';
import { privateStorage } from '../../../state/private-storage';
import { SessionContext } from '../../../state/session';

/** Unsaved editor content. */
export interface Draft {
  text: string;
  /** The ETag of the base version. */
  etag: string;
  time: number;
}

/** The storage key of a file's draft, scoped per user because browsers can be shared. */
export function useDraftKey({ link, ns, path }: Place): string {
  const login = use(SessionContext)?.login;
  return JSON.stringify([login, link, ns, path]);
}

/** Returns false if the browser is known not to store it. */
export function storeDraft(key: string, draft: Draft): boolean {
  return privateStorage.setItem(DRAFT_PREFIX + key, JSON.stringify(draft));
}

export function readDraft(key: string): Draft | undefined {
  const stored = privateStorage.getItem(DRAFT_PREFIX + key);
  return stored === undefined ? undefined : (JSON.parse(stored) as Draft);
}

export function dropDraft(key: string) {
  privateStorage.removeItem(DRAFT_PREFIX + key);
}

/** The file that was just created, which opens in the editor. */
let created: Place | undefined;

export function markNew(file: Place | undefined) {
  created = file;
}

export function isNew(file: Place): boolean {
  return created !== undefined && isSame(created, file);
}
