import { useQuery } from '@tanstack/react-query';
import { CircleAlert, CircleCheck, Info } from 'lucide-react';
import { useState } from 'react';
import { fetchCluster } from '../../api/administration';
import type { NodeView, Overview } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatSize } from '../../text/text';
import { counted, t } from '../../words/words';
import { QueryResult } from './QueryResult';
import { countSpareDrives, drivesOf } from './drives';
import { Jobs } from './Jobs';
import { NodeCard } from './NodeCard';
import { Protection } from './Protection';
import { trafficHistory, type Sample, type Traffic } from './traffic';
import './cluster.css';

/** Polling interval. The second poll comes early, since traffic needs two samples. */
const PERIOD = 5000;
const FIRST_PERIOD = 1500;
/** The charts show the last five minutes. */
const SAMPLES = 60;

/** The cluster overview, refreshed while it is open. */
export function ClusterPage() {
  const cluster = useQuery({
    queryKey: keys.cluster,
    queryFn: fetchCluster,
    refetchInterval: ({ state }) => (state.dataUpdateCount < 2 ? FIRST_PERIOD : PERIOD),
  });
  return (
    // Focusable, so that it can be scrolled by keyboard.
    <div className="administration-page" role="region" aria-label={t('Cluster')} tabIndex={0}>
      <QueryResult query={cluster}>
        {(overview) => <Dashboard overview={overview} time={cluster.dataUpdatedAt} />}
      </QueryResult>
    </div>
  );
}

function Dashboard({ overview, time }: Sample) {
  const [samples, setSamples] = useState<Sample[]>([{ overview, time }]);
  if (samples.at(-1)?.time !== time) setSamples([...samples, { overview, time }].slice(-SAMPLES));
  const traffic = trafficHistory(samples);
  const regions = Map.groupBy(overview.nodes, ({ region }) => region);
  return (
    <>
      <Health {...overview} />
      <Totals overview={overview} />
      <Jobs overview={overview} />
      {[...regions].map(([region, nodes]) => (
        <section key={region} className="region">
          {region !== '' && (
            <h2>
              {t('Region {region}', { region })} <span className="soft">{counted(nodes.length, 'node')}</span>
            </h2>
          )}
          <Zones nodes={nodes} traffic={traffic} />
        </section>
      ))}
      <Protection />
    </>
  );
}

function Zones({ nodes: all, traffic }: { nodes: NodeView[]; traffic: Map<string, Traffic[]> }) {
  return (
    <div className="zones">
      {[...Map.groupBy(all, ({ zone }) => zone)].map(([zone, nodes]) => (
        <section key={zone} className="zone">
          <h2>
            {t('Zone {zone}', { zone })} <span className="soft">{counted(nodes.length, 'node')}</span>
          </h2>
          <ul>
            {nodes.map((node) => (
              <NodeCard key={node.id} node={node} history={traffic.get(node.id) ?? []} />
            ))}
          </ul>
        </section>
      ))}
    </div>
  );
}

/** Problems and their remedies, as reported by the server. */
function Health({ problems, notes, nodes }: Overview) {
  const isHealthy = problems.length === 0;
  const Icon = isHealthy ? CircleCheck : CircleAlert;
  return (
    <section className="condition" data-good={isHealthy || undefined}>
      <div role="status">
        <h2>
          <Icon aria-hidden />
          {isHealthy ? t('All systems operational') : counted(problems.length, 'problem')}
        </h2>
      </div>
      <ul>
        {problems.map((problem) => (
          <li key={problem}>{problem}</li>
        ))}
        {describeNotes(notes, nodes).map((note) => (
          <li key={note} className="soft">
            <Info aria-hidden />
            {note}
          </li>
        ))}
      </ul>
    </section>
  );
}

/** The note that every single-node cluster shows. The server's notes are in English, and count directories. */
const ONE_NODE = /^one node holds all data: any (\d+) of its disks may fail, but not the node$/;

function describeNotes(notes: readonly string[], nodes: readonly NodeView[]): string[] {
  const sharing = nodes.filter((node) => drivesOf(node).length < node.disks.length);
  const describe = (note: string) => {
    const spare = ONE_NODE.exec(note)?.[1];
    if (spare === undefined) return note;
    const count = countSpareDrives(nodes.flatMap(drivesOf), Number(spare));
    return count > 0
      ? t('One node holds all data: any {count} of its drives may fail, but not the node.', { count })
      : t(
          'One node holds all data, and the failure of a single drive can lose files. Keep a backup elsewhere.',
        );
  };
  const warn = ({ id }: NodeView) =>
    t('Some disks of node {id} are directories on the same drive. They share its space and fail together.', {
      id,
    });
  return [...sharing.map(warn), ...notes.map(describe)];
}

function Totals({ overview: { nodes, profile, stored } }: { overview: Overview }) {
  const disks = nodes.flatMap((node) => node.disks);
  const drives = nodes.flatMap(drivesOf);
  const sum = (of: 'used' | 'free') => drives.reduce((total, drive) => total + drive[of], 0);
  const [used, free] = [sum('used'), sum('free')];
  const up = nodes.filter((node) => node.is_up).length;
  const good = disks.filter((disk) => !disk.problem).length;
  return (
    <dl className="totals">
      <div className="totals-capacity">
        <dt>{t('Total disk usage')}</dt>
        <dd>
          {t('{used} of {size}', { used: formatSize(used), size: formatSize(used + free) })}
          <progress aria-label={t('Total disk usage')} max={used + free || 1} value={used} />
        </dd>
      </div>
      <div>
        <dt>{t('Stored files')}</dt>
        <dd>{formatSize(stored)}</dd>
      </div>
      <div>
        <dt>{t('Nodes up')}</dt>
        <dd>{t('{count} of {all}', { count: up, all: nodes.length })}</dd>
      </div>
      <div>
        <dt>{t('Healthy disks')}</dt>
        <dd>{t('{count} of {all}', { count: good, all: disks.length })}</dd>
      </div>
      <div>
        <dt>{t('Protection')}</dt>
        <dd title={describeProfile(profile)}>{profile}</dd>
      </div>
    </dl>
  );
}

function describeProfile(profile: string): string | undefined {
  const [data, spare] = profile.split('+').map(Number);
  if (!data || spare === undefined || Number.isNaN(spare)) return undefined;
  return t('Each file can survive losing any {spare} of its {count} shards', { count: data + spare, spare });
}
