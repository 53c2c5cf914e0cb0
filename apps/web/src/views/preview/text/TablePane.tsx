import { useVirtualizer } from '@tanstack/react-virtual';
import { Table } from 'lucide-react';
import { useMemo, useRef } from 'react';
import { Empty } from '../../../ui/States';
import { t } from '../../../words/words';
import { readTable } from './table';
import './table.css';

const ROW_HEIGHT = 36;
const LETTER_WIDTH = 8;
const CELL_PADDING = 32;
/** In characters. */
const [WIDTH_MIN, WIDTH_MAX] = [5, 42];
/** Number of rows sampled to size the columns. */
const SAMPLE_COUNT = 200;

/** A virtualized table with a sticky header row. */
export function TablePane({ name, text }: { name: string; text: string }) {
  const box = useRef<HTMLDivElement>(null);
  const [head = [], ...rows] = useMemo(() => readTable(text), [text]);
  const columns = useMemo(() => columnsOf(head, rows.slice(0, SAMPLE_COUNT)), [head, rows]);
  const rowVirtualizer = useVirtualizer({
    count: rows.length,
    getScrollElement: () => box.current,
    estimateSize: () => ROW_HEIGHT,
    scrollMargin: ROW_HEIGHT,
    overscan: 12,
  });
  const columnVirtualizer = useVirtualizer({
    horizontal: true,
    count: columns.length,
    getScrollElement: () => box.current,
    estimateSize: (index) => columns[index]?.width ?? 0,
    overscan: 2,
  });
  if (head.length === 0) return <Empty icon={<Table />} title={t('This table is empty')} />;
  const width = columnVirtualizer.getTotalSize();
  const cells = (row: readonly string[], role: 'cell' | 'columnheader') =>
    columnVirtualizer.getVirtualItems().map(({ index, start, size }) => (
      <div
        key={index}
        role={role}
        aria-colindex={index + 1}
        title={row[index]}
        style={{ left: start, width: size }}
        data-number={columns[index]?.isNumber || undefined}
      >
        {row[index]}
      </div>
    ));
  return (
    <div
      ref={box}
      className="table"
      role="table"
      tabIndex={0}
      aria-label={name}
      aria-rowcount={rows.length + 1}
      aria-colcount={columns.length}
      data-moves
    >
      <div role="rowgroup" className="table-head" style={{ width }}>
        <div role="row" aria-rowindex={1}>
          {cells(head, 'columnheader')}
        </div>
      </div>
      <div role="rowgroup" style={{ width, height: rowVirtualizer.getTotalSize() }}>
        {rowVirtualizer.getVirtualItems().map(({ index, start }) => (
          <div
            key={index}
            role="row"
            aria-rowindex={index + 2}
            style={{ transform: `translateY(${start - ROW_HEIGHT}px)` }}
          >
            {cells(rows[index] ?? [], 'cell')}
          </div>
        ))}
      </div>
    </div>
  );
}

/** Each column's width, and whether it is numeric and so needs its digits aligned. */
function columnsOf(head: readonly string[], rows: readonly (readonly string[])[]) {
  const count = Math.max(head.length, ...rows.map((row) => row.length));
  return Array.from({ length: count }, (_, index) => {
    const cells = rows.map((row) => row[index] ?? '').filter((cell) => cell !== '');
    // Header text is bold, hence wider.
    const longest = Math.max((head[index]?.length ?? 0) * 1.15, ...cells.map((cell) => cell.length));
    const letters = Math.min(Math.max(longest, WIDTH_MIN), WIDTH_MAX);
    return {
      width: letters * LETTER_WIDTH + CELL_PADDING,
      isNumber: cells.length > 0 && cells.every(isNumber),
    };
  });
}

function isNumber(cell: string): boolean {
  return /^[-+]?[\d.,'\s]*\d\s?[%€$£]?$/.test(cell);
}
