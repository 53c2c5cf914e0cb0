import { t, counted } from '../../words/words';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { Name } from '../../ui/Name';

export interface Restored {
  /** Number of entries restored. */
  count: number;
  refused: { name: string; reason: string }[];
}

/** Lists the entries that could not be restored, and why. */
export function RefusedDialog({ restored, onClose }: { restored: Restored; onClose: () => void }) {
  const { count, refused } = restored;
  return (
    <Dialog title={t('Not restored: {items}', { items: counted(refused.length, 'item') })} onClose={onClose}>
      {count > 0 && <p>{t('Restored: {items}.', { items: counted(count, 'item') })}</p>}
      <ul className="rows refused" aria-label={t('Not restored')}>
        {refused.map(({ name, reason }) => (
          <li key={name}>
            <span className="rows-text">
              <Name>{name}</Name>
              <span className="soft">{reason}</span>
            </span>
          </li>
        ))}
      </ul>
      <div className="dialog-footer">
        <Button variant="main" onClick={onClose} data-first>
          {t('Close')}
        </Button>
      </div>
    </Dialog>
  );
}
