import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { FolderInput, RotateCcw, Trash2 } from 'lucide-react';
import { useEffect, useMemo, useState } from 'react';
import { emptyTrash, fetchEntry, fetchTrash, makeChanges } from '../../api/files';
import { Problem } from '../../api/problem';
import type { Problem as ProblemBody, Removed } from '../../api/schema';
import { useWatch } from '../../live/useWatch';
import { parentOf, nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { useChanges } from '../../state/changes';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { confirm } from '../../state/questions';
import { keep, NO_SELECTION } from '../../state/selection';
import { useTitle } from '../../state/site';
import { formatFullTime, formatSize, formatTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Grid, type Column } from '../../ui/grid/Grid';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, t } from '../../words/words';
import { FolderChooser } from '../files/FolderChooser';
import { SelectionBar } from '../files/SelectionBar';
import { useName } from '../history/useName';
import './trash.css';

const DAY = 86_400_000;

const COLUMNS: Column<Removed>[] = [
  { key: 'name', title: t('Name'), cell: (removed) => <NameCell removed={removed} /> },
  { key: 'size', title: t('Size'), cell: ({ size }) => formatSize(size) },
  {
    key: 'modified',
    title: t('Deleted'),
    cell: ({ time }) => <time title={formatFullTime(time)}>{formatTime(time)}</time>,
  },
  { key: 'by', title: t('By'), cell: ({ by }) => <Deleter login={by} /> },
];

/** Deleted entries, newest first. They are restored to their original path, or elsewhere if it is taken. */
export function TrashView({ tree }: { tree: Place }) {
  const changes = useChanges();
  const [picked, select] = useState(NO_SELECTION);
  const [displaced, setDisplaced] = useState<Removed>();
  const trash = useInfiniteQuery({
    queryKey: keys.trash(tree.ns),
    queryFn: ({ pageParam }) => fetchTrash(tree, pageParam),
    initialPageParam: undefined as number | undefined,
    getNextPageParam: ({ removed, more }) => (more ? removed.at(-1)?.removed : undefined),
  });
  const { refetch } = trash;
  const top = useQuery({ queryKey: keys.details(tree), queryFn: () => fetchEntry(tree) }).data;
  const canPurge = top !== undefined && rightsOf(top.role).canShare;
  const keptMs = trash.data?.pages[0]?.kept_ms;
  const kept = keptMs
    ? t('Deleted items are kept for {days}.', { days: counted(Math.ceil(keptMs / DAY), 'day') })
    : t('Deleted items are kept until the trash is emptied.');
  const seq = useWatch(tree)?.seq;
  useEffect(() => {
    if (seq !== undefined) void refetch();
  }, [seq, refetch]);
  useTitle(t('Trash'));
  const all = useMemo(() => trash.data?.pages.flatMap(({ removed }) => removed) ?? [], [trash.data]);
  const selection = useMemo(() => keep(picked, all, idOf), [picked, all]);
  const chosen = all.filter((removed) => selection.chosen.has(idOf(removed)));

  const restore = async (some: readonly Removed[]) => {
    for (const removed of some) {
      try {
        await changes.restoreRemoved(tree, removed);
      } catch (error) {
        const needsDestination = error instanceof Problem && ['exists', 'not_found'].includes(error.code);
        if (needsDestination && some.length === 1) setDisplaced(removed);
        else notifyProblem(error);
      }
    }
  };
  const purge = async (what: string, work: () => Promise<ProblemBody | undefined>) => {
    const question = { title: t('Delete {what} forever?', { what }), text: t('This cannot be undone.') };
    if (!(await confirm({ ...question, submit: t('Delete forever') }))) return;
    try {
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
      const outcomes = await makeChanges(
        tree,
        chosen.map(({ removed }) => ({ op: 'purge', removed })),
      );
      return outcomes.find(({ ok }) => !ok)?.problem;
    });
  };
  const empty = () => purge(t('everything in the trash'), async () => (await emptyTrash(tree)).problems[0]);
  const actions = [
    { label: t('Restore'), icon: RotateCcw, run: () => restore(chosen) },
    ...(chosen.length === 1
      ? [{ label: t('Restore to…'), icon: FolderInput, run: () => setDisplaced(chosen[0]) }]
      : []),
    ...(canPurge ? [{ label: t('Delete forever'), icon: Trash2, isDangerous: true, run: purgeChosen }] : []),
  ];
  return (
    <section className="pane">
      <header className="pane-head">
        <h1>{top?.name ? t('Trash of {name}', { name: quoted(top.name) }) : t('Trash')}</h1>
        {canPurge && all.some(({ received }) => !received) && (
          <Button onClick={() => void empty()}>{t('Empty trash')}</Button>
        )}
      </header>
      {chosen.length > 0 ? (
        <SelectionBar count={chosen.length} actions={actions} onClear={() => select(NO_SELECTION)} />
      ) : (
        <p className="pane-bar soft">{all.length > 0 && `${t('Select items to restore.')} ${kept}`}</p>
      )}
      {trash.isPending && <Loading />}
      {trash.error && !trash.data && <Failed error={trash.error} onRetry={trash.refetch} />}
      {trash.data && all.length === 0 && (
        <Empty icon={<Trash2 />} title={t('The trash is empty')}>
          {kept}
        </Empty>
      )}
      {all.length > 0 && (
        <Grid
          label={t('Trash')}
          className="trash"
          rows={all}
          columns={COLUMNS}
          idOf={idOf}
          textOf={({ path }) => nameOf({ path })}
          selection={selection}
          onSelect={select}
          onOpen={(removed) => void restore([removed])}
          actions={chosen.length > 0 ? actions : []}
        />
      )}
      {trash.hasNextPage && (
        <Button disabled={trash.isFetchingNextPage} onClick={() => void trash.fetchNextPage()}>
          {t('Show earlier')}
        </Button>
      )}
      {displaced && (
        <FolderChooser
          title={t('Restore {name} to', { name: quoted(nameOf({ path: displaced.path })) })}
          submit={t('Restore here')}
          start={{ ...tree, path: '/' }}
          canStay
          onClose={() => setDisplaced(undefined)}
          onChoose={(folder) => changes.restoreRemoved(tree, displaced, folder).catch(notifyProblem)}
        />
      )}
    </section>
  );
}

function idOf({ removed, path }: Removed): string {
  return `${removed} ${path}`;
}

function Deleter({ login }: { login: string }) {
  return <Name>{useName(login)}</Name>;
}

function NameCell({ removed }: { removed: Removed }) {
  const { path, kind } = removed;
  const folder = parentOf({ path }).path;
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
