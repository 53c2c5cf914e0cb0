import type { Entry } from '../../api/schema';
import { t } from '../../words/words';

/** How an entry has changed since the selected time. */
export type Since = 'same' | 'changed' | 'renamed' | 'gone';

export const SINCE: Record<Since, string> = {
  same: '',
  changed: t('Changed since'),
  renamed: t('Renamed since'),
  gone: t('No longer here'),
};

/** Compares a folder's past and current entries. */
export function sinceThen(then: readonly Entry[], now: readonly Entry[]): Map<string, Since> {
  const known = new Map(now.map((entry) => [entry.id, entry]));
  return new Map(then.map((entry) => [entry.id, compare(entry, known.get(entry.id))]));
}

function compare(then: Entry, now: Entry | undefined): Since {
  if (now === undefined) return 'gone';
  if (then.kind === 'file' && now.version !== then.version) return 'changed';
  return now.name === then.name ? 'same' : 'renamed';
}
