/** Puts the audit log's notation into words. The search and the export keep the original. */
import { ROLES } from '../../places/rights';
import { formatSize } from '../../text/text';
import { t } from '../../words/words';

const GRANTS: Record<string, string> = { ...ROLES, none: t('Access removed') };

export function describeTarget(target: string): string {
  if (/^tenant \d+$/.test(target)) return '';
  return withoutIds(target) || (target && t('Folder'));
}

export function describeDetail(action: string, detail: string): string {
  if (action === 'access.change') {
    const describe = (_: string, who: string, role: string) => `${who}: ${GRANTS[role] ?? role}`;
    return detail.replace(/(=\w+) (?=[^\s,=]+=)/g, '$1, ').replace(/(?:user\/)?([^\s,=]+)=(\w+)/g, describe);
  }
  if (/^(link|share)\./.test(action)) {
    const describe = (_: string, who: string | undefined, role: string) =>
      ` · ${who ?? t('Anyone with the link')}: ${GRANTS[role] ?? role}`;
    return withoutIds(detail).replace(/ (?:user\/(\S+)|link\/\d+)=(\w+)$/, describe);
  }
  if (action === 'account.quota' || action === 'quota.set') {
    if (/^\d+$/.test(detail)) return formatSize(Number(detail));
    if (detail === 'none') return t('No limit');
  }
  const isDeviceId = ['device.remove', 'device.expire'].includes(action) && /^\d+$/.test(detail);
  return isDeviceId ? '' : withoutIds(detail);
}

function withoutIds(text: string): string {
  return text.replace(/\(id:\d+\)|^id:\d+/, '').trim();
}
