import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { fetchMaintenance } from '../../api/administration';
import type { GcState, Overview, RunningJob } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatDuration, formatSize, formatTime } from '../../text/text';
import { language, t, type Words } from '../../words/words';

/** Poll rarely, because listing backups may query another provider's bucket. */
const PERIOD = 60_000;

const GC_STATES = {
  idle: 'Scheduled',
  running: 'Running',
  paused: 'Paused',
  stuck: 'Needs attention',
} as const satisfies Record<GcState, Words>;

const JOB_NAMES: Partial<Record<string, Words>> = {
  backup: 'Backup',
  'archive base': 'Full copy for the archive',
  'archive locks': 'Extending the archive’s locks',
  'archive pruning': 'Deleting expired content from the archive',
  'region audit': 'Copies between regions',
  refill: 'Restoring content',
};

/** Describes the current phase of a job. */
function progress({ done, tasks, left_ms, problem }: RunningJob): string {
  if (problem) return t('Trying again after: {problem}', { problem });
  const counts = { done: String(done), tasks: String(tasks) };
  return left_ms === null
    ? t('This phase: {done} of {tasks} done', counts)
    : t('This phase: {done} of {tasks} done, about {time} left', {
        ...counts,
        time: formatDuration(left_ms / 1000),
      });
}

/** Repair, garbage collection, backups, and whatever else is running. */
export function Jobs({ overview: { in_place: inPlace, jobs: running, nodes } }: { overview: Overview }) {
  const { data, isError } = useQuery({
    queryKey: keys.maintenance,
    queryFn: fetchMaintenance,
    refetchInterval: PERIOD,
  });
  const unknown = isError ? t('Unknown') : '…';
  const percent = inPlace.toLocaleString(language(), { style: 'percent', roundingMode: 'floor' });
  // Shards count as in place until their disk is given up.
  const isDoubtful =
    inPlace >= 1 && nodes.some(({ is_up, disks }) => !is_up || disks.some(({ problem }) => problem !== null));
  const collection = running.find((job) => job.name === 'garbage collection');
  const gc = collection ? 'running' : data?.gc;
  return (
    <dl className="jobs">
      <Job
        name={t('Repair')}
        state={inPlace < 1 ? t('Not finished') : isDoubtful ? t('Not running') : t('Nothing to repair')}
      >
        {isDoubtful ? t('See the problems above') : t('{percent} of the data is in place', { percent })}
      </Job>
      <Job name={t('Garbage collection')} state={gc ? t(GC_STATES[gc]) : unknown}>
        {collection ? (
          progress(collection)
        ) : gc === 'stuck' ? (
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
      {running
        .filter((job) => job !== collection)
        .map((job) => {
          const name = JOB_NAMES[job.name];
          return (
            <Job key={job.name} name={name ? t(name) : job.name} state={t('Running')}>
              {progress(job)}
            </Job>
          );
        })}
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
