import { useQuery } from '@tanstack/react-query';
import { fetchProtection } from '../../api/administration';
import type { DrillView, ProtectionView } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatSize, formatSpan } from '../../text/text';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { formatDayAndClock } from '../history/moment';
import { Job } from './Jobs';
import { QueryResult } from './QueryResult';
import './protection.css';

/** Poll rarely, because measuring the window's cost asks every partition. */
const PERIOD = 60_000;

/** The protection window, the archive and its recovery drills. */
export function Protection() {
  const query = useQuery({ queryKey: keys.protection, queryFn: fetchProtection, refetchInterval: PERIOD });
  return (
    <section className="protection" aria-label={t('History and recovery')}>
      <h2>{t('History and recovery')}</h2>
      <QueryResult query={query}>
        {(view) => (
          <>
            <Facts {...view} />
            {(view.archive !== null || view.drills.length > 0) && <Drills drills={view.drills} />}
          </>
        )}
      </QueryResult>
    </section>
  );
}

function Facts({ window_ms, window_bytes, archive, metadata_lag_ms, content_lag_ms }: ProtectionView) {
  return (
    <dl className="jobs">
      {window_ms > 0 ? (
        <Job name={t('Protection window')} state={formatSpan(window_ms)}>
          {t('Costs at most {size}', { size: formatSize(window_bytes) })}
        </Job>
      ) : (
        <Job name={t('Protection window')} state={t('Not set')}>
          {t('A rewind cannot bring back what is deleted forever.')}{' '}
          <code>cloudsync admin protection window 7d</code>
        </Job>
      )}
      {archive === null ? (
        <Job name={t('Archive')} state={t('Not set')}>
          {t('Nothing is copied continuously to another place.')} <code>cloudsync admin archive set</code>
        </Job>
      ) : (
        <>
          <Job name={t('Archive')} state={<Name>{archive}</Name>} />
          <Lag name={t('Archived metadata')} ms={metadata_lag_ms} />
          <Lag name={t('Archived content')} ms={content_lag_ms} />
        </>
      )}
    </dl>
  );
}

function Lag({ name, ms }: { name: string; ms: number | null }) {
  return (
    <Job
      name={name}
      state={ms === null ? t('No full copy yet') : t('{span} behind', { span: formatSpan(ms) })}
    />
  );
}

function Drills({ drills }: { drills: readonly DrillView[] }) {
  return (
    <>
      <h3>{t('Recovery drills')}</h3>
      {drills.length === 0 ? (
        <p className="soft">
          {t('No drill has run, so restoring from the archive is untested.')}{' '}
          <code>cloudsync admin archive drill</code>
        </p>
      ) : (
        <ul className="drills">
          {drills.map((drill) => (
            <Drill key={drill.time} {...drill} />
          ))}
        </ul>
      )}
    </>
  );
}

/** A failed drill shows no figures, since it reports zero for what it did not get to measure. */
function Drill({ time, problem, metadata_rpo_ms, content_rpo_ms, rto_ms }: DrillView) {
  return (
    <li data-failed={problem !== null || undefined}>
      <span>{formatDayAndClock(time)}</span>
      <strong>{problem === null ? t('Passed') : t('Failed')}</strong>
      <span className="soft">
        {problem ??
          t(
            'Would have lost (RPO): {metadata} of metadata, {content} of content. Metadata restored in (RTO): {rto}.',
            {
              metadata: formatSpan(metadata_rpo_ms),
              content: formatSpan(content_rpo_ms),
              rto: formatSpan(rto_ms),
            },
          )}
      </span>
    </li>
  );
}
