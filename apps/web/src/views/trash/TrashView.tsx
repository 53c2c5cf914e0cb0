import { useQuery, useQueryClient } from '@tanstack/react-query';
import { FolderInput, RotateCcw, SearchX, Trash2 } from 'lucide-react';
import { useMemo, useState } from 'react';
import { emptyTrash, fetchEntry, makeChanges } from '../../api/files';
import { Problem } from '../../api/problem';
import type { Problem as ProblemBody } from '../../api/schema';
import { parentOf, nameOf, namesOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { useChanges } from '../../state/changes';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { protectionWindowQuery } from '../../state/protection';
import { confirm } from '../../state/questions';
import { keep, NO_SELECTION } from '../../state/selection';
import { useTitle } from '../../state/site';
import { filterByWords } from '../../text/filter';
import { formatFullTime, formatSize, formatSpan, formatTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Grid, type Column } from '../../ui/grid/Grid';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, t } from '../../words/words';
import { FilterField } from '../files/FilterField';
import { FolderChooser } from '../files/FolderChooser';
import { SelectionBar } from '../files/SelectionBar';
import { useName } from '../history/useName';
import type { TrashRow } from './merge';
import { useTrash } from './useTrash';
import './trash.css';

const DAY = 86_400_000;

const COLUMNS: Column<TrashRow>[] = [
  { key: 'name', title: t('Name'), cell: (removed) => <NameCell removed={removed} /> },
  { key: 'size', title: t('Size'), cell: ({ size }) => formatSize(size) },
  {
    key: 'modified',
    title: t('Deleted'),
    cell: ({ time }) => <time title={formatFullTime(time)}>{formatTime(time)}</time>,
  },
  { key: 'by', title: t('By'), cell: ({ by }) => <Deleter login={by} /> },
];

/** Deleted entries, newest first. They are restored to their original path, or to a chosen folder. */
export function TrashView({ tree }: { tree: Place }) {
  const client = useQueryClient();
  const changes = useChanges();
  const [picked, select] = useState(NO_SELECTION);
  const [displaced, setDisplaced] = useState<TrashRow>();
  const trash = useTrash(tree);
  const { rows: all, keptMs, refetch } = trash;
  const top = useQuery({ queryKey: keys.details(tree), queryFn: () => fetchEntry(tree) }).data;
  const canPurge = top !== undefined && rightsOf(top.role).canShare;
  const kept = keptMs
    ? t('Deleted items are kept for {days}.', { days: counted(Math.ceil(keptMs / DAY), 'day') })
    : t('Deleted items are kept until the trash is emptied.');
  useTitle(t('Trash'));
  const [text, setText] = useState('');
  const shown = useMemo(
    () => filterByWords(all, text, ({ source, path }) => `${source.name ?? ''}${path}`),
    [all, text],
  );
  const selection = useMemo(() => keep(picked, shown, idOf), [picked, shown]);
  const chosen = shown.filter((removed) => selection.chosen.has(idOf(removed)));

  const restore = async (some: readonly TrashRow[]) => {
    for (const rows of Map.groupBy(some, ({ source }) => source.tree.ns).values()) {
      const [first] = rows;
      if (first && !(await changes.restoreRemoved(first.source.tree, rows))) setDisplaced(first);
    }
  };
  const purge = async (what: string, work: () => Promise<ProblemBody | undefined>, note = '') => {
    try {
      const question = {
        title: t('Delete {what} forever?', { what }),
        text: `${describeFinality(await client.query(protectionWindowQuery))} ${note}`,
      };
      if (!(await confirm({ ...question, submit: t('Delete forever') }))) return;
      const problem = await work();
      if (problem) throw new Problem(problem);
    } catch (error) {
      notifyProblem(error);
    }
    await refetch();
  };
  const purgeChosen = () => {
    const what =
      chosen.length === 1 && chosen[0] ? quoted(nameOf(chosen[0])) : counted(chosen.length, 'item');
    return purge(what, async () => {
      const outcomes = [];
      for (const [ns, rows] of Map.groupBy(chosen, ({ source }) => source.tree.ns))
        outcomes.push(
          ...(await makeChanges(
            { ...tree, ...(ns && { ns }) },
            rows.map(({ removed }) => ({ op: 'purge', removed })),
          )),
        );
      return outcomes.find(({ ok }) => !ok)?.problem;
    });
  };
  const empty = () =>
    purge(
      t('everything in the trash'),
      async () => (await emptyTrash(tree)).problems[0],
      all.some(isReceived) ? t('What was deleted from the folders of others stays.') : '',
    );
  const canPurgeChosen = chosen.every(({ source }) => source.canPurge ?? canPurge);
  const actions = [
    { label: t('Restore'), icon: RotateCcw, run: () => restore(chosen) },
    ...(chosen.length === 1
      ? [{ label: t('Restore to…'), icon: FolderInput, run: () => setDisplaced(chosen[0]) }]
      : []),
    ...(canPurgeChosen
      ? [{ label: t('Delete forever'), icon: Trash2, isDangerous: true, run: purgeChosen }]
      : []),
  ];
  return (
    <section className="pane">
      <header className="pane-head">
        <h1>{top?.name ? t('Trash of {name}', { name: quoted(top.name) }) : t('Trash')}</h1>
        {canPurge && !all.every(isReceived) && <Button onClick={empty}>{t('Empty trash')}</Button>}
      </header>
      {chosen.length > 0 ? (
        <SelectionBar count={chosen.length} actions={actions} onClear={() => select(NO_SELECTION)} />
      ) : (
        <div className="pane-bar">
          <p className="summary soft trash-summary">
            {all.length > 0 && `${t('Select items to restore.')} ${kept}`}
          </p>
          {all.length > 0 && <FilterField label={t('Find in the trash')} text={text} onText={setText} />}
        </div>
      )}
      {trash.isLoading && all.length === 0 && <Loading />}
      {trash.error && <Failed error={trash.error} onRetry={refetch} />}
      {!trash.isLoading && !trash.error && all.length === 0 && (
        <Empty icon={<Trash2 />} title={t('The trash is empty')}>
          {kept}
        </Empty>
      )}
      {all.length > 0 && shown.length === 0 && !trash.hasMore && (
        <Empty icon={<SearchX />} title={t('No matches found.')} />
      )}
      {shown.length > 0 && (
        <Grid
          label={t('Trash')}
          className="trash"
          rows={shown}
          columns={COLUMNS}
          idOf={idOf}
          textOf={({ path }) => nameOf({ path })}
          selection={selection}
          onSelect={select}
          actions={chosen.length > 0 ? actions : []}
        />
      )}
      {trash.hasMore && shown !== all && (
        <p className="pane-cut">{t('Earlier deletions have not been searched yet.')}</p>
      )}
      {trash.hasMore && (
        <Button disabled={trash.isLoadingMore} onClick={() => trash.loadMore()}>
          {t('Show earlier')}
        </Button>
      )}
      {displaced && (
        <FolderChooser
          title={t('Restore {name} to', { name: quoted(nameOf({ path: displaced.path })) })}
          submit={t('Restore here')}
          start={displaced.source.tree}
          canStay
          onClose={() => setDisplaced(undefined)}
          onChoose={(folder) => changes.restoreRemoved(displaced.source.tree, [displaced], folder)}
        />
      )}
    </section>
  );
}

function describeFinality(windowMs: number): string {
  if (windowMs === 0) return t('This cannot be undone.');
  return t('For {span}, a rewind can still bring it back. After that, this cannot be undone.', {
    span: formatSpan(windowMs),
  });
}

function idOf({ source, removed, path }: TrashRow): string {
  return `${source.tree.ns ?? ''} ${removed} ${path}`;
}

function isReceived({ received, source }: TrashRow): boolean {
  return received || source.name !== undefined;
}

function Deleter({ login }: { login: string }) {
  return <Name>{useName(login)}</Name>;
}

function NameCell({ removed }: { removed: TrashRow }) {
  const { path, kind, source } = removed;
  const parent = parentOf({ path });
  const folder =
    source.name === undefined
      ? parent.path
      : [t('Shared with me'), source.name, ...namesOf(parent)].join(' / ');
  return (
    <span className="entry-name">
      <EntryIcon kind={kind} name={path} />
      <span className="entry-text">
        <Name>{nameOf({ path })}</Name>
        {folder !== '/' && (
          <span className="trash-from">
            <Name>{folder}</Name>
          </span>
        )}
      </span>
    </span>
  );
}
