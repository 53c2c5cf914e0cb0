import type { Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { t } from '../../words/words';

/** The grantable roles, from least to most privileged. */
export const GRANTABLE_ROLES: readonly Role[] = ['viewer', 'commenter', 'uploader', 'editor', 'manager'];

/** The roles that a single file can be shared with. */
const FILE_ROLES: readonly Role[] = ['viewer', 'commenter', 'editor'];

/** The roles on offer. A guest shares with nobody. */
export function rolesFor(isFolder: boolean, isGuest: boolean): readonly Role[] {
  return isFolder ? GRANTABLE_ROLES.filter((role) => !isGuest || role !== 'manager') : FILE_ROLES;
}

export const FILE_ROLE_DESCRIPTIONS: Partial<Record<Role, string>> = {
  viewer: t('They sign in to open and download this file.'),
  commenter: t('They sign in to open this file and comment on it.'),
  editor: t('They sign in to open and change this file.'),
};

/** A short description of each role. */
export const ROLE_DESCRIPTIONS: Record<Role, string> = {
  viewer: t('Can open and download files, but not change them.'),
  uploader: t('Can upload files, but not see what is in the folder.'),
  commenter: t('Can open files and add comments.'),
  editor: t('Can add, edit and delete files.'),
  manager: t('Can change files and manage who has access.'),
  owner: t('Has full control.'),
};

/** A role within a sentence: `can view`. */
export function roleInSentence(role: Role): string {
  const name = ROLES[role];
  return name.charAt(0).toLowerCase() + name.slice(1);
}
