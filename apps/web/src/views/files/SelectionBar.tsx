import { EllipsisVertical, X } from 'lucide-react';
import { counted, t } from '../../words/words';
import { Button, IconButton } from '../../ui/Button';
import { Menu, type Action } from '../../ui/Menu';

/** Maximum number of actions that fit on a phone; the rest go in a menu. */
const SHOWN_MAX = 6;

/** The selection and its actions. */
export function SelectionBar({
  count,
  actions,
  onClear,
}: {
  count: number;
  actions: readonly Action[];
  onClear: () => void;
}) {
  const isLong = actions.length > SHOWN_MAX;
  // The last action deletes or undoes, so always keep it visible.
  const first = actions
    .slice(0, -1)
    .filter(({ isMinor }) => !isMinor)
    .slice(0, SHOWN_MAX - 2);
  const shown = isLong ? [...first, ...actions.slice(-1)] : actions;
  return (
    <div className="pane-bar pane-chosen" role="toolbar" aria-label={t('Selection')}>
      <IconButton label={t('Clear selection')} onClick={onClear}>
        <X />
      </IconButton>
      <strong aria-live="polite">{counted(count, 'item')}</strong>
      {shown.map(({ label, icon: Icon, run }) => (
        <Button key={label} variant="quiet" onClick={() => run()} aria-label={label} title={label}>
          <Icon aria-hidden />
          <span>{label}</span>
        </Button>
      ))}
      {isLong && (
        <Menu actions={actions.filter((action) => !shown.includes(action))}>
          <IconButton label={t('More')}>
            <EllipsisVertical />
          </IconButton>
        </Menu>
      )}
    </div>
  );
}
