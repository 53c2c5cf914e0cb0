import { CircleArrowDown, RefreshCw, X } from 'lucide-react';
import { useState } from 'react';
import { keptItems, type KeptItem } from '../../kept/items';
import { canKeep, progress, stopKeeping, update } from '../../kept/keeper';
import { viewOfItem } from '../../places/address';
import { ViewLink } from '../../places/router';
import { useListedFiles } from '../../state/listed';
import { notifyProblem } from '../../state/notices';
import { useTitle } from '../../state/site';
import { useStore } from '../../state/store';
import { formatSize, formatTime } from '../../text/text';
import { Button, IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty } from '../../ui/States';
import { counted, t } from '../../words/words';
import './kept.css';

/** What is kept on this device, with its size and state. */
export function KeptView() {
  const items = useStore(keptItems);
  const [isUpdating, setUpdating] = useState(false);
  useTitle(t('Offline files'));
  useListedFiles(items.filter(({ kind }) => kind === 'file').map(({ place }) => place));
  const size = items.reduce((sum, { copy }) => sum + (copy?.size ?? 0), 0);
  const updateAll = async () => {
    setUpdating(true);
    await update(items.map(({ id }) => id)).catch(notifyProblem);
    setUpdating(false);
  };
  return (
    <div className="page">
      <h1>{t('Offline files')}</h1>
      {items.length === 0 ? (
        <Empty icon={<CircleArrowDown />} title={t('Nothing is kept offline')}>
          {canKeep
            ? t('Choose “Keep offline” in the menu of a file or folder to open it without a connection.')
            : t('This browser cannot keep files here. That needs HTTPS, and a window that is not private.')}
        </Empty>
      ) : (
        <div className="kept-bar">
          <p className="soft">{t('{size} on this device', { size: formatSize(size) })}</p>
          <Button onClick={updateAll} disabled={isUpdating}>
            <RefreshCw aria-hidden />
            {t('Update now')}
          </Button>
        </div>
      )}
      <ul className="marks" aria-label={t('Offline files')}>
        {items.map((item) => (
          <li key={item.id}>
            <Line item={item} />
            <IconButton label={t('Remove from this device')} onClick={() => stopKeeping([item.id])}>
              <X />
            </IconButton>
          </li>
        ))}
      </ul>
    </div>
  );
}

function Line({ item: { id, place, name, kind, copy, problem } }: { item: KeptItem }) {
  const running = useStore(progress);
  const facts = copy && [
    formatSize(copy.size),
    ...(kind === 'dir' ? [counted(copy.fileCount, 'file')] : []),
    t('as of {time}', { time: formatTime(copy.checked) }),
  ];
  const state =
    running?.id === id
      ? t('Downloading: {part} of {all}', { part: formatSize(running.done), all: formatSize(running.total) })
      : (facts?.join(' · ') ?? t('Not downloaded'));
  return (
    <ViewLink to={viewOfItem(place, kind)}>
      <EntryIcon kind={kind} name={name} />
      <span className="rows-text">
        <Name>{name}</Name>
        <span className="soft">{state}</span>
        {problem && running?.id !== id && <span className="kept-problem">{problem}</span>}
      </span>
    </ViewLink>
  );
}
