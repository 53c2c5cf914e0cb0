import { useQuery } from '@tanstack/react-query';
import { useState, type KeyboardEvent, type PointerEvent } from 'react';
import { fetchChangeCounts, type Periods } from '../../api/rewinds';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { formatDayAndClock } from '../history/moment';
import { Switch } from '../history/Switch';
import { barAt, periodsOf, rangeAround, type Range } from './ranges';

const RANGES = [
  ['hour', t('Hour')],
  ['day', t('Day')],
  ['week', t('Week')],
  ['month', t('30 days')],
] as const;

interface Props {
  place: Place;
  time: number | undefined;
  onChoose: (time: number) => void;
}

/** Activity over time. Choosing a bar picks the moment just before its changes. */
export function Chart({ place, time, onChoose }: Props) {
  const [now] = useState(Date.now);
  const [range, setRange] = useState<Range>(time === undefined ? 'day' : rangeAround(time, now));
  const periods = periodsOf(range, now);
  const { data, error } = useQuery({
    queryKey: keys.changeCounts(place, periods),
    queryFn: ({ signal }) => fetchChangeCounts(place, periods, signal),
  });
  return (
    <div className="rewind-chart">
      <Switch label={t('Time range')} value={range} choices={RANGES} onChoose={setRange} />
      <Bars periods={periods} counts={data} time={time} onChoose={onChoose} />
      <p className="rewind-axis soft" aria-hidden>
        <span>{formatDayAndClock(periods.from)}</span>
        <span>{t('Now')}</span>
      </p>
      {place.path !== '/' && (
        <p className="field-note">{t('The chart may also count changes outside this folder.')}</p>
      )}
      <ProblemLine error={error} />
    </div>
  );
}

type BarsProps = Omit<Props, 'place'> & { periods: Periods; counts: readonly number[] | undefined };

/** One slider rather than a button per bar: it is a single tab stop, and a finger can slide to a thin bar. */
function Bars({ periods, counts, time, onChoose }: BarsProps) {
  const { from, period, count } = periods;
  const chosen = time === undefined ? count : barAt(periods, time);
  const highest = Math.max(1, ...(counts ?? []));
  const clamp = (bar: number) => Math.max(0, Math.min(bar, count - 1));
  const choose = (bar: number) => onChoose(from + clamp(bar) * period);
  const describe = (bar: number) =>
    [formatDayAndClock(from + bar * period), counts && counted(counts[bar] ?? 0, 'change')]
      .filter(Boolean)
      .join(': ');
  const onPointer = ({ buttons, clientX, currentTarget }: PointerEvent) => {
    const { left, width } = currentTarget.getBoundingClientRect();
    if (buttons === 1) choose(Math.floor(((clientX - left) / width) * count));
  };
  const onKey = (event: KeyboardEvent) => {
    const [earlier, later] = [chosen - 1, chosen + 1];
    const targets = { ArrowLeft: earlier, ArrowDown: earlier, ArrowRight: later, ArrowUp: later };
    const bar = ({ ...targets, Home: 0, End: count } as Record<string, number>)[event.key];
    if (bar === undefined) return;
    event.preventDefault();
    choose(bar);
  };
  return (
    <div
      className="rewind-bars"
      role="slider"
      tabIndex={0}
      data-first
      aria-label={t('Changes over time')}
      aria-busy={counts === undefined}
      aria-valuemin={0}
      aria-valuemax={count - 1}
      aria-valuenow={clamp(chosen)}
      aria-valuetext={chosen === clamp(chosen) ? describe(chosen) : t('No bar is chosen')}
      onPointerDown={onPointer}
      onPointerMove={onPointer}
      onKeyDown={onKey}
    >
      {Array.from({ length: count }, (_, bar) => (
        <div
          key={bar}
          title={describe(bar)}
          data-undone={bar >= chosen || undefined}
          data-chosen={bar === chosen || undefined}
        >
          {!!counts?.[bar] && <span style={{ height: `${(100 * counts[bar]) / highest}%` }} />}
        </div>
      ))}
    </div>
  );
}
