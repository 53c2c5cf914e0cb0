import { ZoomIn, ZoomOut } from 'lucide-react';
import {
  startTransition,
  useDeferredValue,
  useEffect,
  useLayoutEffect,
  useMemo,
  useRef,
  useState,
} from 'react';
import type { PhotoMonth } from '../../api/schema';
import { HEADING_HEIGHT, Layout } from '../../photos/layout';
import { usePhotos } from '../../photos/pages';
import type { Place } from '../../places/place';
import { IconButton } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { offsetOf, remember } from '../../ui/grid/offsets';
import { ProblemLine } from '../../ui/States';
import { language, t } from '../../words/words';
import { PhotoTile } from './PhotoTile';
import { usePinch } from './usePinch';

/** The widths that cells aim for, from which pinching chooses. */
const SIDES = [64, 96, 130, 200];
const COLUMN_COUNT_MIN = 3;
const ZOOM_KEY = 'cloudsync.photo-zoom';
/** After a jump, pictures load once the scrolling has paused for this long. */
const SETTLE_MS = 120;

const MONTH = new Intl.DateTimeFormat(language(), { month: 'long', year: 'numeric', timeZone: 'UTC' });
const nameOfMonth = (month: string) => MONTH.format(new Date(`${month}-01T00:00Z`));

interface Props {
  folder: Place;
  months: readonly PhotoMonth[];
  /** The picture that was opened last, which is kept in view. */
  position: number;
  onOpen: (position: number) => void;
}

/** A grid of any number of pictures. Only those on the screen exist. */
export function Timeline({ folder, months, position, onOpen }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const { width, height } = useSize(box);
  const [zoom, setZoom] = useState(() =>
    Number(localStorage.getItem(ZOOM_KEY) ?? (innerWidth > 720 ? 3 : 1)),
  );
  const columnsAt = (level: number) => Math.max(COLUMN_COUNT_MIN, Math.round(width / (SIDES[level] ?? 96)));
  const columns = columnsAt(zoom);
  const layout = useMemo(() => new Layout(months, columns, width / columns), [months, columns, width]);
  const zoomBy = (step: number) => {
    const level = SIDES.map((_, at) => zoom + step * (at + 1)).find(
      (at) => at in SIDES && columnsAt(at) !== columns,
    );
    if (level === undefined) return;
    localStorage.setItem(ZOOM_KEY, String(level));
    setZoom(level);
  };
  usePinch(box, zoomBy);
  const { top, isRushing, onScroll } = useScroll(
    box,
    layout,
    position,
    `photos:${folder.ns ?? ''}:${folder.path}`,
  );

  const margin = isRushing ? 0 : layout.side;
  const shown = width > 0 ? layout.between(top - margin, top + height + margin) : [];
  const cells = shown.flatMap((each) => each.cells);
  const { photoAt, failed } = usePhotos(folder, cells[0]?.index ?? 0, cells.at(-1)?.index ?? 0, !isRushing);
  const current = layout.sections.find(({ bottom }) => bottom > top + HEADING_HEIGHT);
  const choices = useMemo(() => months.map(({ month }) => [month, nameOfMonth(month)] as const), [months]);
  const month = useDeferredValue(current?.month ?? '');
  const chooser = useMemo(() => {
    const jump = (wanted: string) =>
      box.current?.scrollTo(0, layout.sections.find((each) => each.month === wanted)?.top ?? 0);
    return (
      <Choice
        label={t('Go to month')}
        isLabelVisible={false}
        value={month}
        choices={choices}
        onChoose={jump}
      />
    );
  }, [layout, choices, month]);

  return (
    <>
      <div className="pane-bar photos-bar">
        {chooser}
        <IconButton label={t('Zoom out')} onClick={() => zoomBy(-1)}>
          <ZoomOut />
        </IconButton>
        <IconButton label={t('Zoom in')} onClick={() => zoomBy(1)}>
          <ZoomIn />
        </IconButton>
      </div>
      <ProblemLine error={failed?.error} />
      <div
        ref={box}
        className="timeline"
        role="region"
        aria-label={t('Timeline')}
        tabIndex={0}
        onScroll={onScroll}
      >
        <div style={{ height: layout.height }}>
          {shown.flatMap(({ section, cells }) => [
            <h2 key={section.month} style={{ transform: `translateY(${section.top}px)` }}>
              {nameOfMonth(section.month)}
            </h2>,
            ...cells.map((cell) => (
              <PhotoTile
                key={cell.index}
                {...cell}
                side={layout.side}
                folder={folder}
                photo={photoAt(cell.index)}
                onOpen={onOpen}
              />
            )),
          ])}
        </div>
      </div>
    </>
  );
}

/** Follows the scroll position, and keeps the same pictures in view when the layout changes. */
function useScroll(box: React.RefObject<HTMLElement | null>, layout: Layout, position: number, key: string) {
  const [state, setState] = useState({ top: 0, isRushing: false });
  const last = useRef({ layout, top: 0 });
  const timer = useRef<ReturnType<typeof setTimeout>>(undefined);
  useLayoutEffect(() => {
    const { layout: old, top } = last.current;
    const [first] = old.between(top, top + HEADING_HEIGHT + 1);
    const section = layout.sections.find(({ month }) => month === first?.section.month);
    last.current.layout = layout;
    // The first layout with a width returns to where the user left.
    if (old.side === 0) box.current?.scrollTo(0, offsetOf(key));
    if (top === 0 || first === undefined || section === undefined) return;
    const share = (top - first.section.top) / (first.section.bottom - first.section.top);
    const moved = section.top + share * (section.bottom - section.top);
    if (Math.abs(moved - top) >= 1) box.current?.scrollTo(0, moved);
  }, [box, layout, key]);
  useEffect(() => {
    const element = box.current;
    const { side } = last.current.layout;
    const top = last.current.layout.topOf(position);
    if (element && (top + side < element.scrollTop || top > element.scrollTop + element.clientHeight))
      element.scrollTo(0, top - element.clientHeight / 2);
  }, [box, position]);
  const onScroll = ({ currentTarget: { scrollTop: top, clientHeight } }: React.UIEvent<HTMLElement>) => {
    const isRushing = Math.abs(top - last.current.top) > clientHeight;
    last.current.top = top;
    remember(key, top);
    clearTimeout(timer.current);
    if (isRushing)
      timer.current = setTimeout(() => startTransition(() => setState({ top, isRushing: false })), SETTLE_MS);
    setState({ top, isRushing });
  };
  return { ...state, onScroll };
}

function useSize(box: React.RefObject<HTMLElement | null>) {
  const [size, setSize] = useState({ width: 0, height: 0 });
  useLayoutEffect(() => {
    const element = box.current;
    if (element === null) return undefined;
    const observer = new ResizeObserver(() =>
      setSize({ width: element.clientWidth, height: element.clientHeight }),
    );
    observer.observe(element);
    return () => observer.disconnect();
  }, [box]);
  return size;
}
