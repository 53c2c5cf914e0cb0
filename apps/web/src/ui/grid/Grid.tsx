import { useVirtualizer } from '@tanstack/react-virtual';
import { ArrowDown, ArrowUp, Check } from 'lucide-react';
import { useId, useMemo, useRef, type HTMLAttributes, type KeyboardEvent, type ReactNode } from 'react';
import { useIsDrawn } from '../../state/drawn';
import { all, extend, NO_SELECTION, only, toggle, type Selection } from '../../state/selection';
import { ContextMenuArea, type Action } from '../Menu';
import { stepOf, useTypeAhead } from './keys';
import { offsetOf, remember } from './offsets';
import { isOwnEvent } from './pointing';
import { GridRow } from './Row';
import { useShift } from './useShift';
import { t } from '../../words/words';
import './grid.css';

const ROW_HEIGHT = 52;
const HEAD_HEIGHT = 40;
/** Rows rendered beyond the viewport on each side. */
const OVERSCAN_COUNT = 4;

export interface Column<Row> {
  key: string;
  title: string;
  cell: (row: Row) => ReactNode;
  isSortable?: boolean;
  isTitleHidden?: boolean;
}

export interface GridProps<Row> {
  /** The list's accessible name. */
  label: string;
  /** The CSS class that sets the column widths. */
  className: string;
  rows: readonly Row[];
  columns: readonly Column<Row>[];
  idOf: (row: Row) => string;
  /** A row's text for type-ahead. */
  textOf: (row: Row) => string;
  order?: { by: string; isDescending: boolean };
  onOrder?: (by: string) => void;
  selection: Selection;
  onSelect: (selection: Selection) => void;
  onOpen?: (row: Row) => void;
  /** Handles keys that the list does not use. */
  onKey?: (event: KeyboardEvent) => void;
  /** The context menu's actions. */
  actions: readonly Action[];
  /** Extra props for a row's element, such as drop handlers. */
  rowProps?: (row: Row) => HTMLAttributes<HTMLElement>;
  /** Key under which the scroll position is remembered. */
  scrollKey?: string;
}

/**
 * A virtualized list. The list itself holds the focus and names the active row, so focus survives when that
 * row unmounts.
 */
export function Grid<Row>(props: GridProps<Row>) {
  const { rows, idOf, selection, onSelect, scrollKey } = props;
  const box = useRef<HTMLDivElement>(null);
  const id = useId();
  const ids = useMemo(() => rows.map(idOf), [rows, idOf]);
  const activeIndex = selection.active === undefined ? -1 : ids.indexOf(selection.active);
  const isDrawn = useIsDrawn();
  const virtual = useVirtualizer({
    count: rows.length,
    // Measuring it would force a layout in the middle of the start.
    getScrollElement: () => (isDrawn ? box.current : null),
    estimateSize: () => ROW_HEIGHT,
    overscan: OVERSCAN_COUNT,
    scrollMargin: HEAD_HEIGHT,
    scrollPaddingStart: HEAD_HEIGHT,
    initialOffset: () => offsetOf(scrollKey),
    // Without a guess, the rows would need a second render and layout. The window's own size would force one too.
    initialRect: { width: screen.width, height: screen.height * 0.7 },
  });
  const findTyped = useTypeAhead(() => rows.map(props.textOf));
  const visible = virtual.getVirtualItems();
  const shift = useShift(visible[0]?.index ?? 0, visible.length);

  const goTo = (index: number, isRange: boolean) => {
    const target = ids[Math.min(Math.max(index, 0), ids.length - 1)];
    if (target === undefined) return;
    onSelect(isRange ? extend(selection, ids, target) : only(target));
    virtual.scrollToIndex(ids.indexOf(target), { align: 'auto' });
  };

  const onKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    if (!isOwnEvent(event) || (event.target as Element).closest('button')) return;
    const page = Math.floor((event.currentTarget.clientHeight - HEAD_HEIGHT) / ROW_HEIGHT) - 1;
    const step = stepOf(event, activeIndex, rows.length, page);
    const active = rows[activeIndex];
    if (step !== undefined) goTo(step, event.shiftKey);
    else if (event.key === 'Enter' && active !== undefined) props.onOpen?.(active);
    else if (event.key === ' ' && selection.active !== undefined)
      onSelect(toggle(selection, selection.active));
    else if (event.key === 'a' && (event.ctrlKey || event.metaKey)) onSelect(all(selection, ids));
    else if (event.key === 'Escape' && selection.chosen.size > 0)
      onSelect({ ...NO_SELECTION, active: selection.active });
    else {
      const typed = findTyped(event, activeIndex);
      if (typed === undefined) return props.onKey?.(event);
      goTo(typed, false);
    }
    event.preventDefault();
  };

  const isActiveVisible = visible.some(({ index }) => index === activeIndex);
  return (
    <ContextMenuArea actions={props.actions}>
      <div
        ref={box}
        role="grid"
        tabIndex={0}
        className={`grid ${props.className}`}
        aria-label={props.label}
        aria-rowcount={rows.length + 1}
        aria-multiselectable
        data-chosen={selection.chosen.size > 0 || undefined}
        aria-activedescendant={isActiveVisible ? `${id}-${activeIndex}` : undefined}
        onKeyDown={onKeyDown}
        onScroll={(event) => remember(scrollKey, event.currentTarget.scrollTop)}
        onClick={(event) => {
          if (event.target === event.currentTarget) onSelect(NO_SELECTION);
        }}
      >
        <Head {...props} ids={ids} />
        <div role="rowgroup" className="grid-rows" style={{ height: virtual.getTotalSize() }}>
          {visible.map(({ index, start }) => {
            const row = rows[index];
            if (row === undefined) return null;
            return (
              <GridRow
                key={index - shift}
                list={props}
                ids={ids}
                row={row}
                index={index}
                top={start - HEAD_HEIGHT}
                elementId={`${id}-${index}`}
                isActive={index === activeIndex}
              />
            );
          })}
        </div>
      </div>
    </ContextMenuArea>
  );
}

function Head<Row>({
  columns,
  order,
  onOrder,
  selection,
  onSelect,
  ids,
}: GridProps<Row> & { ids: string[] }) {
  const isAll = ids.length > 0 && selection.chosen.size === ids.length;
  const Arrow = order?.isDescending ? ArrowDown : ArrowUp;
  return (
    <div role="rowgroup" className="grid-head">
      <div role="row" aria-rowindex={1} className="grid-head-row">
        <div role="columnheader" className="grid-check" data-all={isAll || undefined}>
          <button
            type="button"
            aria-label={isAll ? t('Clear selection') : t('Select all')}
            onClick={() => onSelect(isAll ? NO_SELECTION : all(selection, ids))}
          >
            <Check aria-hidden />
          </button>
        </div>
        {columns.map(({ key, title, isSortable, isTitleHidden }) => {
          const isSorted = order?.by === key;
          const sort = order?.isDescending ? 'descending' : 'ascending';
          return (
            <div
              key={key}
              role="columnheader"
              className={`grid-cell grid-${key}`}
              aria-sort={isSorted ? sort : undefined}
            >
              {isSortable ? (
                <button type="button" onClick={() => onOrder?.(key)}>
                  {title}
                  {isSorted && <Arrow aria-hidden />}
                </button>
              ) : (
                <span className={isTitleHidden ? 'unseen' : undefined}>{title}</span>
              )}
            </div>
          );
        })}
      </div>
    </div>
  );
}
