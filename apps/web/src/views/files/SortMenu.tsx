import {
  ArrowDown01,
  ArrowDown10,
  ArrowDownAZ,
  ArrowDownZA,
  ArrowUpDown,
  CalendarArrowDown,
  CalendarArrowUp,
} from 'lucide-react';
import type { Order } from '../../state/sorting';
import { IconButton } from '../../ui/Button';
import { Menu } from '../../ui/Menu';
import { t } from '../../words/words';

const ORDERS = [
  [t('Name, A to Z'), ArrowDownAZ, 'name', false],
  [t('Name, Z to A'), ArrowDownZA, 'name', true],
  [t('Newest first'), CalendarArrowDown, 'modified', true],
  [t('Oldest first'), CalendarArrowUp, 'modified', false],
  [t('Largest first'), ArrowDown10, 'size', true],
  [t('Smallest first'), ArrowDown01, 'size', false],
] as const;

/** Sorts a folder. Tiles and phones have no column headings to click. */
export function SortMenu({ order, onOrder }: { order: Order; onOrder: (order: Order) => void }) {
  const actions = ORDERS.map(([label, icon, by, isDescending]) => ({
    label,
    icon,
    isChosen: by === order.by && isDescending === order.isDescending,
    run: () => onOrder({ by, isDescending }),
  }));
  return (
    <Menu actions={actions}>
      <IconButton label={t('Sort')}>
        <ArrowUpDown />
      </IconButton>
    </Menu>
  );
}
