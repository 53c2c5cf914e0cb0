import { ArrowDown, ArrowUp } from 'lucide-react';
import type { NodeView } from '../../api/schema';
import { formatSize } from '../../text/text';
import { t } from '../../words/words';
import { drivesOf, type Drive } from './drives';
import type { Traffic } from './traffic';

/** A node and its disks. Problem descriptions appear above all cards. */
export function NodeCard({ node, history }: { node: NodeView; history: Traffic[] }) {
  const { id, address, is_up, is_meta, disks } = node;
  const traffic = history.at(-1);
  return (
    <li className="node" data-down={!is_up || undefined}>
      <header>
        <h3>{t('Node {id}', { id })}</h3>
        {is_meta && (
          <span className="tag" title={t('Stores file names and permissions')}>
            {t('Metadata')}
          </span>
        )}
        <span className={is_up ? 'node-state' : 'node-state node-down'}>{is_up ? t('Up') : t('Down')}</span>
      </header>
      <p className="node-line soft">
        <span className="node-address">{address}</span>
        {traffic && is_up && (
          <>
            <Rate icon={ArrowDown} label={t('Received')} bytes={traffic.received} />
            <Rate icon={ArrowUp} label={t('Sent')} bytes={traffic.sent} />
          </>
        )}
      </p>
      <Sparkline values={is_up ? history.map(({ received, sent }) => received + sent) : []} />
      {disks.length === 0 && <p className="soft">{t('No disks')}</p>}
      <ul className="disks">
        {drivesOf(node).map((drive) => (
          <DriveBar key={drive.disks[0]?.id} {...drive} />
        ))}
      </ul>
    </li>
  );
}

/** A chart of recent traffic, scaled to its peak. The current figures appear above it. */
function Sparkline({ values }: { values: number[] }) {
  const peak = Math.max(1, ...values);
  const shown = values.length === 1 ? [...values, ...values] : values;
  const points = shown.map((value, index) => `${index / (shown.length - 1)},${1 - value / peak}`).join(' ');
  return (
    <svg className="sparkline" viewBox="0 0 1 1" preserveAspectRatio="none" aria-hidden>
      <polygon points={`0,1 ${points} 1,1`} />
      <polyline points={points} />
    </svg>
  );
}

function Rate({ icon: Icon, label, bytes }: { icon: typeof ArrowDown; label: string; bytes: number }) {
  return (
    <span className="rate" title={label}>
      <Icon aria-hidden />
      <span className="unseen">{label}</span>
      {formatSize(bytes)}/s
    </span>
  );
}

function DriveBar({ disks, used, free }: Drive) {
  const id = disks.map((disk) => disk.id).join(', ');
  const name = disks.length === 1 ? t('Disk {id}', { id }) : t('Disks {ids} (one drive)', { ids: id });
  const problem = disks.find((disk) => disk.problem)?.problem;
  const size = used + free;
  return (
    <li className="disk" title={problem ?? disks.map(({ path }) => path).join('\n')}>
      <span>{name}</span>
      <span className={problem ? 'disk-problem' : 'soft'}>
        {problem ? t('Problem') : t('{size} free', { size: formatSize(free) })}
      </span>
      <progress
        aria-label={name}
        max={size || 1}
        value={used}
        data-full={!!problem || used > size * 0.9 || undefined}
      />
    </li>
  );
}
