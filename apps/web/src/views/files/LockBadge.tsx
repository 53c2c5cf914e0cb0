import { Lock } from 'lucide-react';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { describeLock, useLock } from '../../state/locks';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import './lock.css';

/** Says that a folder is closed to the user, or who has locked an entry. */
export function LockBadge({ folder, entry }: { folder: Place; entry: Entry }) {
  const lock = useLock(folder, entry.name);
  if (entry.closed) {
    const label = t('Closed to you');
    return (
      <span className="lock-badge soft" role="img" title={label} aria-label={label}>
        <Lock aria-hidden />
      </span>
    );
  }
  if (lock === undefined) return null;
  return (
    <span className="lock-badge soft" role="img" title={describeLock(lock)} aria-label={describeLock(lock)}>
      <Lock aria-hidden />
      <Name>{lock.holder.name || lock.holder.login}</Name>
    </span>
  );
}
