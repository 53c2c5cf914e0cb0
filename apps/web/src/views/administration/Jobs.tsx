import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { fetchMaintenance } from '../../api/administration';
import type { GcState } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatSize, formatTime } from '../../text/text';
import { language, t, type Words } from '../../words/words';

/** Poll rarely, because listing backups may query another provider's bucket. */
const PERIOD = 60_000;

const GC_STATES = {
  idle: 'Scheduled',
  running: 'Running',
  paused: 'Paused',
  stuck: 'Needs attention',
} as const satisfies Record<GcState, Words>;

/** Repair, garbage collection and backups. */
export function Jobs({ inPlace }: { inPlace: number }) {
  const { data, isError } = useQuery({
    queryKey: keys.maintenance,
    queryFn: fetchMaintenance,
    refetchInterval: PERIOD,
  });
  const unknown = isError ? t('Unknown') : '…';
  const percent = inPlace.toLocaleString(language(), { style: 'percent', roundingMode: 'floor' });
  return (
    <dl className="jobs">
      <Job name={t('Repair')} state={inPlace < 1 ? t('Not finished') : t('Nothing to repair')}>
        {t('{percent} of the data is in place', { percent })}
      </Job>
      <Job name={t('Garbage collection')} state={data ? t(GC_STATES[data.gc]) : unknown}>
        {data?.gc === 'stuck' ? (
          <code>cloudsync admin gc status</code>
        ) : (
          data?.last_gc &&
          t('Last run {time}, {size} freed', {
            time: formatTime(data.last_gc.time),
            size: formatSize(data.last_gc.bytes),
          })
        )}
      </Job>
      <Job
        name={t('Last automatic backup')}
        state={data ? (data.last_backup ? formatTime(data.last_backup.time) : t('None yet')) : unknown}
      >
        {data?.last_backup && t('{size} of metadata', { size: formatSize(data.last_backup.bytes) })}
      </Job>
    </dl>
  );
}

export function Job({ name, state, children }: { name: string; state: ReactNode; children?: ReactNode }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>
        <strong>{state}</strong>
        <span className="soft">{children}</span>
      </dd>
    </div>
  );
}
