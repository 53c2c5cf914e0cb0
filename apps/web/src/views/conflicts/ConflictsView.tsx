import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { GitMerge } from 'lucide-react';
import { useEffect } from 'react';
import { fetchConflicts, resolveConflict } from '../../api/conflicts';
import { contentAddress } from '../../api/files';
import type { ConflictSide, FileConflict, KeptSide } from '../../api/schema';
import { nameOf } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { formatFullTime, formatSize, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import './conflicts.css';

/** Poll, because conflicts also arise in shared folders, which the live connection does not cover here. */
const PERIOD = 10_000;

/** Edits that sync could not merge. */
export function ConflictsView() {
  const conflicts = useQuery({ queryKey: keys.conflicts, queryFn: fetchConflicts, refetchInterval: PERIOD });
  useEffect(() => {
    document.title = `${t('Conflicts')} – CloudSync`;
  }, []);
  return (
    <div className="page">
      <h1>{t('Conflicts')}</h1>
      {conflicts.isPending && <Loading />}
      {conflicts.error && !conflicts.data && <Failed error={conflicts.error} onRetry={conflicts.refetch} />}
      {conflicts.data?.length === 0 && (
        <Empty icon={<GitMerge />} title={t('No conflicts')}>
          {t('If two devices change the same file and the changes cannot be merged, you choose here.')}
        </Empty>
      )}
      <ul className="sync-conflicts" aria-label={t('Conflicts')}>
        {conflicts.data?.map((conflict) => (
          <ConflictCard key={conflict.id} conflict={conflict} />
        ))}
      </ul>
    </div>
  );
}

function ConflictCard({ conflict }: { conflict: FileConflict }) {
  const client = useQueryClient();
  const { mutate, isPending } = useMutation({
    mutationFn: (keep: KeptSide) => resolveConflict(conflict, keep),
    onSuccess: (kept) => notify(t('Conflict resolved: kept {name}.', { name: quoted(nameOf(kept)) })),
    onError: notifyProblem,
    onSettled: () =>
      Promise.all([client.invalidateQueries({ queryKey: keys.conflicts }), refreshFolders(client)]),
  });
  const { path, device, mine, theirs } = conflict;
  const choices: [KeptSide, string][] = [
    ['mine', t('Keep mine')],
    ['theirs', t('Keep theirs')],
  ];
  if (theirs) choices.push(['both', t('Keep both')]);
  return (
    <li>
      <h2>
        <Name>{path}</Name>
      </h2>
      <dl>
        <dt>
          <Name>{t('Mine, from {device}', { device })}</Name>
        </dt>
        <Side side={mine} name={nameOf(conflict)} label={t('Download mine')} />
        <dt>{t('Theirs, the current file')}</dt>
        {theirs ? (
          <Side side={theirs} name={nameOf(conflict)} label={t('Download theirs')} />
        ) : (
          <dd className="soft">{t('Deleted')}</dd>
        )}
      </dl>
      <div className="sync-conflict-choices">
        {choices.map(([keep, label]) => (
          <Button key={keep} disabled={isPending} onClick={() => mutate(keep)}>
            {label}
          </Button>
        ))}
      </div>
    </li>
  );
}

function Side({ side, name, label }: { side: ConflictSide; name: string; label: string }) {
  return (
    <dd>
      <span className="soft">
        {formatSize(side.size)} · {formatFullTime(side.modified)}
      </span>{' '}
      <a href={contentAddress(side, true, side.version, name)} download={name}>
        {label}
      </a>
    </dd>
  );
}
