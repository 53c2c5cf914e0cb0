import type { Role } from '../../api/types';
import { ROLES } from '../../places/rights';
import { t } from '../../words/words';

/** The grantable roles, from least to most privileged. */
export const GIVEN: readonly Role[] = ['viewer', 'uploader', 'editor', 'manager'];

/** A short description of each role. */
export const MEANINGS: Record<Role, string> = {
  viewer: t('Opens and downloads everything, changes nothing.'),
  uploader: t('Adds files, and does not see what is there.'),
  commenter: t('Opens everything and writes comments.'),
  editor: t('Adds, changes and deletes files.'),
  manager: t('Does all that, and decides who else has access.'),
  owner: t('Has it all.'),
};

/** A role within a sentence: `can view`. */
export function roleWithin(role: Role): string {
  const name = ROLES[role];
  return name.charAt(0).toLowerCase() + name.slice(1);
}
