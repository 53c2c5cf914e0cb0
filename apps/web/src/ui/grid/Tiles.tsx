import { useVirtualizer } from '@tanstack/react-virtual';
import { Check } from 'lucide-react';
import {
  useId,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
  type HTMLAttributes,
  type KeyboardEvent,
  type ReactNode,
} from 'react';
import { all, extend, NO_SELECTION, only, toggle, type Selection } from '../../state/selection';
import { t } from '../../words/words';
import { ContextMenuArea, type Action } from '../Menu';
import { useTypeAhead } from './keys';
import { arrange } from './lines';
import { offsetOf, remember } from './offsets';
import { choose, isOwnEvent } from './pointing';
import { touchProps } from './touch';
import './tiles.css';

const WIDTH_MIN = 168;
const GAP = 12;
const PADDING = 20;
/** Height of a tile without its image. */
const TEXT_HEIGHT = 58;

interface Props<Row> {
  label: string;
  rows: readonly Row[];
  tile: (row: Row) => ReactNode;
  /** How many of the first tiles have no image. */
  compactCount: number;
  idOf: (row: Row) => string;
  textOf: (row: Row) => string;
  selection: Selection;
  onSelect: (selection: Selection) => void;
  onOpen: (row: Row) => void;
  onKey: (event: KeyboardEvent) => void;
  actions: readonly Action[];
  rowProps: (row: Row) => HTMLAttributes<HTMLElement>;
  scrollKey: string;
}

/** A virtualized tile view with as many columns as fit. */
export function Tiles<Row>(props: Props<Row>) {
  const { rows, idOf, selection, onSelect, scrollKey } = props;
  const box = useRef<HTMLDivElement>(null);
  const id = useId();
  const width = useWidth(box) - 2 * PADDING;
  const columns = Math.max(2, Math.floor((width + GAP) / (WIDTH_MIN + GAP)));
  const side = Math.max(0, (width - GAP * (columns - 1)) / columns);
  const height = Math.round(side * 0.72) + TEXT_HEIGHT;
  const ids = useMemo(() => rows.map(idOf), [rows, idOf]);
  const activeIndex = selection.active === undefined ? -1 : ids.indexOf(selection.active);
  const { compactLines, lineCount, lineOf, startOf, below } = arrange(
    rows.length,
    props.compactCount,
    columns,
  );
  const heightOf = (line: number) => (line < compactLines ? TEXT_HEIGHT : height);
  const virtual = useVirtualizer({
    count: lineCount,
    getScrollElement: () => box.current,
    estimateSize: (line) => heightOf(line) + GAP,
    overscan: 3,
    paddingStart: GAP,
    initialOffset: () => offsetOf(scrollKey),
  });
  useLayoutEffect(() => {
    virtual.measure();
  }, [virtual, height, compactLines]);
  const findTyped = useTypeAhead(() => rows.map(props.textOf));

  const goTo = (index: number, isRange: boolean) => {
    const at = Math.min(Math.max(index, 0), ids.length - 1);
    const target = ids[at];
    if (target === undefined) return;
    onSelect(isRange ? extend(selection, ids, target) : only(target));
    virtual.scrollToIndex(lineOf(at), { align: 'auto' });
  };

  const onKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    if (!isOwnEvent(event)) return;
    const step = stepOf(event.key, activeIndex, rows.length, below);
    const active = rows[activeIndex];
    if (step !== undefined) goTo(step, event.shiftKey);
    else if (event.key === 'Enter' && active !== undefined) props.onOpen(active);
    else if (event.key === ' ' && selection.active !== undefined)
      onSelect(toggle(selection, selection.active));
    else if (event.key === 'a' && (event.ctrlKey || event.metaKey)) onSelect(all(selection, ids));
    else if (event.key === 'Escape' && selection.chosen.size > 0)
      onSelect({ ...NO_SELECTION, active: selection.active });
    else {
      const typed = findTyped(event, activeIndex);
      if (typed === undefined) {
        props.onKey(event);
        return;
      }
      goTo(typed, false);
    }
    event.preventDefault();
  };

  // The column count is known only after the first layout.
  const visible = side > 0 ? virtual.getVirtualItems() : [];
  const isActiveVisible = visible.some(({ index }) => index === lineOf(activeIndex));
  return (
    <ContextMenuArea actions={props.actions}>
      <div
        ref={box}
        role="listbox"
        tabIndex={0}
        className="tiles"
        aria-label={props.label}
        aria-multiselectable
        aria-activedescendant={isActiveVisible && activeIndex >= 0 ? `${id}-${activeIndex}` : undefined}
        onKeyDown={onKeyDown}
        onScroll={(event) => remember(scrollKey, event.currentTarget.scrollTop)}
        onClick={(event) => {
          if (!(event.target as Element).closest('[role=option]')) onSelect(NO_SELECTION);
        }}
      >
        <div role="presentation" className="tiles-all" style={{ height: virtual.getTotalSize() }}>
          {visible.flatMap((line) =>
            rows.slice(startOf(line.index), startOf(line.index + 1)).map((row, column) => {
              const index = startOf(line.index) + column;
              const left = PADDING + column * (side + GAP);
              return (
                <div
                  key={idOf(row)}
                  role="option"
                  id={`${id}-${index}`}
                  className={`tile ${line.index < compactLines ? 'tile-compact' : ''} ${index === activeIndex ? 'tile-active' : ''}`}
                  aria-selected={selection.chosen.has(idOf(row))}
                  aria-setsize={rows.length}
                  aria-posinset={index + 1}
                  style={{
                    transform: `translate(${left}px, ${line.start}px)`,
                    width: side,
                    height: heightOf(line.index),
                  }}
                  onClick={(event) => {
                    if (isOwnEvent(event)) onSelect(choose(selection, ids, idOf(row), event));
                  }}
                  onDoubleClick={(event) => {
                    if (isOwnEvent(event)) props.onOpen(row);
                  }}
                  onContextMenu={() => {
                    if (!selection.chosen.has(idOf(row))) onSelect(only(idOf(row)));
                  }}
                  {...touchProps(props, idOf(row), () => props.onOpen(row))}
                  {...props.rowProps(row)}
                >
                  <span className="tile-check" data-check title={t('Select')}>
                    <Check aria-hidden />
                  </span>
                  {props.tile(row)}
                </div>
              );
            }),
          )}
        </div>
      </div>
    </ContextMenuArea>
  );
}

function stepOf(
  key: string,
  active: number,
  count: number,
  below: (index: number, lines: number) => number,
): number | undefined {
  switch (key) {
    case 'ArrowRight':
      return active + 1;
    case 'ArrowLeft':
      return active < 0 ? count - 1 : active - 1;
    case 'ArrowDown':
      return active < 0 ? 0 : below(active, 1);
    case 'ArrowUp':
      return active < 0 ? count - 1 : below(active, -1);
    case 'PageDown':
      return below(Math.max(active, 0), 4);
    case 'PageUp':
      return below(Math.max(active, 0), -4);
    case 'Home':
      return 0;
    case 'End':
      return count - 1;
    default:
      return undefined;
  }
}

function useWidth(box: React.RefObject<HTMLElement | null>): number {
  const [width, setWidth] = useState(0);
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() => setWidth(element.clientWidth));
    observer.observe(element);
    return () => observer.disconnect();
  }, [box]);
  return width;
}
