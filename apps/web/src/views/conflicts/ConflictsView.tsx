import { skipToken, useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { Columns2, Download, GitMerge } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import { fetchConflicts, resolveConflict, type ListedConflict } from '../../api/conflicts';
import { fetchVersions } from '../../api/files';
import type { ConflictSide, KeptSide } from '../../api/schema';
import { nameOf } from '../../places/place';
import { downloadFile } from '../../state/downloads';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { useTitle } from '../../state/site';
import { formatSize, quoted } from '../../text/text';
import { Button, IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { formatDayAndClock } from '../history/moment';
import { useNames } from '../sharing/useNames';
import { ConflictComparison } from './ConflictComparison';
import './conflicts.css';

/** Poll, because conflicts also arise in shared folders, which the live connection does not cover here. */
const PERIOD = 10_000;

/** Edits that sync could not merge. */
export function ConflictsView() {
  const conflicts = useQuery({ queryKey: keys.conflicts, queryFn: fetchConflicts, refetchInterval: PERIOD });
  useTitle(t('Conflicts'));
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

function ConflictCard({ conflict }: { conflict: ListedConflict }) {
  const client = useQueryClient();
  const { mutate, isPending } = useMutation({
    mutationFn: (keep: KeptSide) => resolveConflict(conflict, keep),
    onSuccess: (kept) => notify(t('Conflict resolved: kept {name}.', { name: quoted(nameOf(kept)) })),
    onError: notifyProblem,
    onSettled: () =>
      Promise.all([client.invalidateQueries({ queryKey: keys.conflicts }), refreshFolders(client)]),
  });
  const [isComparing, setComparing] = useState(false);
  const { path, device, mine, theirs } = conflict;
  const authors = useAuthors(theirs);
  const keep = (side: KeptSide, label: string) => (
    <Button disabled={isPending} onClick={() => mutate(side)}>
      {label}
    </Button>
  );
  return (
    <li>
      <h2>
        <Name>{path}</Name>
      </h2>
      <div className="sync-conflict-sides">
        <Side title={t('Current version')} side={theirs} authors={authors} name={nameOf(conflict)}>
          {keep('theirs', theirs ? t('Keep this version') : t('Leave it deleted'))}
        </Side>
        <Side title={t('Version from {device}', { device })} side={mine} name={nameOf(conflict)}>
          {keep('mine', t('Keep this version'))}
        </Side>
      </div>
      {theirs && (
        <div className="sync-conflict-choices">
          <Button onClick={() => setComparing(true)}>
            <Columns2 aria-hidden />
            {t('Compare')}
          </Button>
          {keep('both', t('Keep both'))}
        </div>
      )}
      {theirs && isComparing && (
        <ConflictComparison conflict={conflict} current={theirs} onClose={() => setComparing(false)} />
      )}
    </li>
  );
}

/** Who wrote a side; empty until that is known. */
function useAuthors(side: ConflictSide | null | undefined): string {
  const { data } = useQuery({
    queryKey: keys.sideVersion(side),
    queryFn: side ? () => fetchVersions(side, side.version + 1) : skipToken,
    staleTime: Infinity,
  });
  const version = data?.versions.find((each) => each.version === side?.version);
  const logins = version === undefined ? [] : [version.author, ...version.contributors];
  return [...new Set(logins.map(useNames(logins)))].join(', ');
}

interface SideProps {
  title: string;
  /** Absent if the file was deleted. */
  side: ConflictSide | null | undefined;
  authors?: string;
  name: string;
  children: ReactNode;
}

function Side({ title, side, authors, name, children }: SideProps) {
  return (
    <div role="group" aria-label={title}>
      <h3>
        <Name>{title}</Name>
      </h3>
      <p className="soft">
        {side
          ? [authors, formatDayAndClock(side.modified), formatSize(side.size)].filter(Boolean).join(' · ')
          : t('Deleted')}
      </p>
      <div className="sync-conflict-choices">
        {children}
        {side && (
          <IconButton
            label={t('Download this version')}
            onClick={() => downloadFile(side, name, side.version)}
          >
            <Download />
          </IconButton>
        )}
      </div>
    </div>
  );
}
