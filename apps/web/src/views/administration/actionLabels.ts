import { t } from '../../words/words';

/** Labels of audit actions. */
const ACTION_LABELS: Record<string, string> = {
  'access.break-glass': t('Read files as an administrator'),
  'access.change': t('Changed folder permissions'),
  'access.close': t('Turned off inherited access to a folder'),
  'access.open': t('Turned on inherited access to a folder'),
  'account.codes-off': t('Turned off 2FA'),
  'account.codes-on': t('Turned on 2FA'),
  'account.confirm': t('Confirmed an account'),
  'account.create': t('Created an account'),
  'account.delete': t('Deleted an account'),
  'account.describe': t('Changed a name or email'),
  'account.disable': t('Disabled an account'),
  'account.enable': t('Enabled an account'),
  'account.link': t('Allowed single sign-on for an account'),
  'account.linked': t('Used single sign-on for the first time'),
  'account.password': t('Changed their password'),
  'account.quota': t('Changed a storage limit'),
  'account.reset': t('Reset a password'),
  'bucket.change': t('Changed a bucket'),
  'bucket.create': t('Created a bucket'),
  'certificate.issue': t('Issued a certificate'),
  'certificate.revoke': t('Revoked a certificate'),
  'device.add': t('Signed in'),
  'device.expire': t('Set an expiry date for a key'),
  'device.remove': t('Signed out'),
  'disk.remove': t('Removed a disk'),
  'group.add': t('Added to a group'),
  'group.create': t('Created a group'),
  'group.delete': t('Deleted a group'),
  'group.follow': t('Synced groups from the organisation'),
  'group.remove': t('Removed from a group'),
  'hook.create': t('Created a webhook'),
  'hook.remove': t('Removed a webhook'),
  'keys.destroy': t('Destroyed keys'),
  'keys.rotate': t('Rotated keys'),
  'link.create': t('Created a link'),
  'namespace.create': t('Created a shared folder'),
  'namespace.delete': t('Deleted a shared folder'),
  'namespace.owner': t('Transferred ownership of a folder'),
  'node.remove': t('Removed a node'),
  'quota.set': t('Changed a folder limit'),
  'retention.set': t('Changed retention settings'),
  'token.create': t('Invited a new node'),
  'token.revoke': t('Revoked a node invitation'),
};

/** Handles unknown actions from newer servers too. */
export function actionLabel(action: string): string {
  return ACTION_LABELS[action] ?? action;
}
