import { CircleArrowDown } from 'lucide-react';
import { useSyncExternalStore } from 'react';
import { keptItems } from '../../kept/items';
import { t } from '../../words/words';
import './kept.css';

/** Marks an entry that the user has chosen to keep, once its copy is complete. */
export function KeptBadge({ id }: { id: string }) {
  const hasCopy = () => keptItems.get().some((item) => item.id === id && item.copy);
  if (!useSyncExternalStore(keptItems.subscribe, hasCopy)) return null;
  return <CircleArrowDown className="kept-badge" role="img" aria-label={t('Available offline')} />;
}
