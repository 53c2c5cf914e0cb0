import type { PersonLine, SourceName } from '../../api/schema';
import { formatSize, quoted } from '../../text/text';
import { counted, t } from '../../words/words';

export const SOURCES: Record<SourceName, string> = {
  list: t('From an imported list'),
  scim: t('From your identity provider (SCIM)'),
  ldap: t('From your directory (LDAP)'),
};

export function nameOfAccount({ name, user_name }: PersonLine): string {
  return name || user_name;
}

/** Names one account, or counts several. Nobody knows a team folder by its login. */
export function describeAccounts(accounts: readonly PersonLine[]): string {
  const [first] = accounts;
  if (accounts.length !== 1 || first === undefined) return counted(accounts.length, 'account');
  return quoted(first.kind === 'team' ? first.name : first.user_name);
}

export function describeStorage({ used, quota }: PersonLine): string {
  const part = used === null ? '–' : formatSize(used);
  return quota === null
    ? t('{size} stored', { size: part })
    : t('{part} of {all}', { part, all: formatSize(quota) });
}

/** What tells an account from its namesakes. */
export function notesOnAccount(account: PersonLine): string {
  const { user_name, name, email, is_email_confirmed, invited_by, is_guest } = account;
  const address = is_email_confirmed ? email : t('{email} (not confirmed)', { email });
  const inviter = invited_by && t('invited by {inviter}', { inviter: invited_by });
  return [name && user_name, email && email !== user_name && address, inviter, is_guest && t('guest')]
    .filter(Boolean)
    .join(' · ');
}
