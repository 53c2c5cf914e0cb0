import { Check } from 'lucide-react';
import { memo } from 'react';
import { only } from '../../state/selection';
import type { GridProps } from './Grid';
import { choose, isOwnEvent } from './pointing';
import { isTouch, touchProps } from './touch';

interface Props<Row> {
  /** The list's props; stable while only the scroll position changes. */
  list: GridProps<Row>;
  ids: readonly string[];
  row: Row;
  index: number;
  top: number;
  elementId: string;
  isActive: boolean;
}

/** A memoized row, which does not re-render on scrolling. */
export const GridRow = memo(function GridRow<Row>(props: Props<Row>) {
  const { list, ids, row, index, top, elementId, isActive } = props;
  const { columns, selection, onSelect, onOpen, idOf } = list;
  const id = idOf(row);
  const isChosen = selection.chosen.has(id);
  return (
    <div
      role="row"
      id={elementId}
      className={isActive ? 'grid-row grid-active' : 'grid-row'}
      aria-rowindex={index + 2}
      aria-selected={isChosen}
      style={{ transform: `translateY(${top}px)` }}
      onClick={(event) => {
        const isButton = (event.target as Element).closest('button') !== null;
        if (isOwnEvent(event) && !isButton && !isTouch()) onSelect(choose(selection, ids, id, event));
      }}
      onDoubleClick={(event) => {
        const isLink = (event.target as Element).closest('a, button') !== null;
        if (isOwnEvent(event) && !isLink) onOpen?.(row);
      }}
      onContextMenu={() => {
        if (!isChosen) onSelect(only(id));
      }}
      {...touchProps(list, id, onOpen && (() => onOpen(row)))}
      {...list.rowProps?.(row)}
    >
      <div role="gridcell" className="grid-check" data-check>
        <span>{isChosen && <Check aria-hidden />}</span>
      </div>
      {columns.map((column) => (
        <div key={column.key} role="gridcell" className={`grid-cell grid-${column.key}`}>
          {column.cell(row)}
        </div>
      ))}
    </div>
  );
}) as <Row>(props: Props<Row>) => React.ReactNode;
