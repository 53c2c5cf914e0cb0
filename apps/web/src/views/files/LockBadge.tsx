import { Lock } from 'lucide-react';
import type { Place } from '../../places/place';
import { describeLock, useLock } from '../../state/locks';
import { Name } from '../../ui/Name';
import './lock.css';

/** Says who has locked an entry, if anybody has. */
export function LockBadge({ folder, name }: { folder: Place; name: string }) {
  const lock = useLock(folder, name);
  if (lock === undefined) return null;
  return (
    <span className="lock-badge soft" role="img" title={describeLock(lock)} aria-label={describeLock(lock)}>
      <Lock aria-hidden />
      <Name>{lock.holder.name || lock.holder.login}</Name>
    </span>
  );
}
