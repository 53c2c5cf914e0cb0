import type { Role } from '../api/schema';
import { t } from '../words/words';

/** A role's permissions. The server enforces them; the UI only hides forbidden actions. */
export interface Rights {
  canSee: boolean;
  canAdd: boolean;
  canChange: boolean;
  canShare: boolean;
}

export function rightsOf(role: Role): Rights {
  const canShare = role === 'manager' || role === 'owner';
  const canChange = canShare || role === 'editor';
  return { canSee: role !== 'uploader', canAdd: canChange || role === 'uploader', canChange, canShare };
}

export const ROLES: Record<Role, string> = {
  viewer: t('Can view'),
  uploader: t('Can only add files'),
  commenter: t('Can comment'),
  editor: t('Can edit'),
  manager: t('Can edit and share'),
  owner: t('Owner'),
};
