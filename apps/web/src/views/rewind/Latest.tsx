import { useQuery } from '@tanstack/react-query';
import { useId } from 'react';
import type { StartedRewind } from '../../api/schema';
import type { Place } from '../../places/place';
import { formatFullTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { formatDayAndClock } from '../history/moment';
import { useName } from '../history/useName';
import { Effects } from './Effects';
import { countSkipped, POLL_PERIOD_MS, rewindsQuery } from './useRewind';

interface Props {
  place: Place;
  isBusy: boolean;
  onUndo: (id: string) => void;
}

/** The latest rewinds of the drive that holds a folder. */
export function Latest({ place, ...props }: Props) {
  const { data, error } = useQuery({
    ...rewindsQuery(place),
    refetchInterval: ({ state }) => (state.data?.rewinds.some(({ done }) => !done) ? POLL_PERIOD_MS : false),
  });
  if (!data?.rewinds.length) return <ProblemLine error={error} />;
  return (
    <section className="rewind-part rewind-latest" aria-label={t('Latest rewinds')}>
      <h3>{t('Latest rewinds')}</h3>
      <ul className="rows">
        {data.rewinds.map((job) => (
          <Row key={job.id} job={job} {...props} />
        ))}
      </ul>
    </section>
  );
}

function Row({ job, isBusy, onUndo }: { job: StartedRewind } & Omit<Props, 'place'>) {
  const id = useId();
  const { path, summary, done } = job;
  const time = formatDayAndClock(job.time);
  const facts = [
    useName(job.by),
    formatDayAndClock(job.started),
    done ? counted(summary.changes, 'change') : t('Running'),
  ];
  return (
    <li>
      <div className="rows-text">
        <span id={id} title={formatFullTime(job.time)}>
          {path === '/'
            ? t('Back to: {time}', { time })
            : t('{path} back to: {time}', { path: quoted(path), time })}
        </span>
        <span className="soft">{facts.join(' · ')}</span>
        {countSkipped(job) > 0 && (
          <Effects groups={summary.groups.filter(({ effect }) => effect === 'skip')} />
        )}
      </div>
      {done && summary.changes > 0 && (
        <Button disabled={isBusy} aria-describedby={id} onClick={() => onUndo(job.id)}>
          {t('Undo')}
        </Button>
      )}
    </li>
  );
}
