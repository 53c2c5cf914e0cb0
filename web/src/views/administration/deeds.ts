import { t } from '../../words/words';

/** Labels of audit actions. */
const DEEDS: Record<string, string> = {
  'access.break-glass': t('Read files as an administrator'),
  'access.change': t('Changed who may use a folder'),
  'access.close': t('Closed a folder to those around it'),
  'access.open': t('Opened a folder to those around it'),
  'account.codes-off': t('Turned codes off'),
  'account.codes-on': t('Turned codes on'),
  'account.create': t('Created an account'),
  'account.delete': t('Deleted an account'),
  'account.describe': t('Changed a name or address'),
  'account.disable': t('Disabled an account'),
  'account.enable': t('Enabled an account'),
  'account.link': t('Let an account sign in with the organisation'),
  'account.linked': t('Signed in with the organisation for the first time'),
  'account.password': t('Changed their password'),
  'account.quota': t('Changed a storage limit'),
  'account.reset': t('Made a new first password'),
  'bucket.change': t('Changed a bucket'),
  'bucket.create': t('Created a bucket'),
  'certificate.issue': t('Issued a certificate'),
  'certificate.revoke': t('Revoked a certificate'),
  'device.add': t('Signed in'),
  'device.expire': t('Set the end of a key'),
  'device.remove': t('Signed out'),
  'disk.remove': t('Removed a disk'),
  'group.add': t('Added to a group'),
  'group.create': t('Created a group'),
  'group.delete': t('Deleted a group'),
  'group.follow': t('Took over groups of the organisation'),
  'group.remove': t('Removed from a group'),
  'hook.create': t('Created a webhook'),
  'hook.remove': t('Removed a webhook'),
  'keys.destroy': t('Destroyed keys'),
  'keys.rotate': t('Changed keys'),
  'link.create': t('Created a link'),
  'namespace.create': t('Created a shared folder'),
  'namespace.delete': t('Deleted a shared folder'),
  'namespace.owner': t('Gave a folder to somebody else'),
  'node.remove': t('Removed a node'),
  'quota.set': t('Changed the limit of a folder'),
  'retention.set': t('Changed how long things are kept'),
  'token.create': t('Let a new node join'),
  'token.revoke': t('Withdrew the invitation of a node'),
};

/** Handles unknown actions from newer servers too. */
export function deedOf(action: string): string {
  return DEEDS[action] ?? action;
}
