import { useQuery } from '@tanstack/react-query';
import { ScrollText, CalendarClock, Download, FolderOpen, Rewind, RotateCcw, Undo2 } from 'lucide-react';
import { useMemo, useState, type ReactNode } from 'react';
import { Problem } from '../../api/problem';
import { fetchShared } from '../../api/sharing';
import type { Entry, PastFolder } from '../../api/schema';
import { withPath, childOf, namesOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo } from '../../places/router';
import { act } from '../../state/act';
import { downloadFile } from '../../state/downloads';
import { useDetails, useFolder } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { keep, NO_SELECTION } from '../../state/selection';
import { sorted } from '../../state/sorting';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Grid } from '../../ui/grid/Grid';
import type { Action } from '../../ui/Menu';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, t } from '../../words/words';
import { Crumbs, type Crumb } from '../files/Crumbs';
import { SelectionBar } from '../files/SelectionBar';
import { useOrder } from '../files/useOrder';
import { RewindDialog } from '../rewind/RewindDialog';
import { ActivityDialog } from './ActivityDialog';
import { MomentBar } from './MomentBar';
import { pastColumns } from './pastColumns';
import { RefusedDialog, type Restored } from './RefusedDialog';
import { sinceThen, type Since } from './since';
import { useRestoreEntries, usePast } from './usePast';
import './past.css';

/** A point-in-time view of a folder. */
export default function PastView({ place, time }: { place: Place; time: number }) {
  return <PastPane key={`${place.ns ?? ''}:${place.path}`} place={place} time={time} />;
}

function PastPane({ place, time }: { place: Place; time: number }) {
  const { folder, steps } = usePast(place, time);
  const canChange = useCanChange(place);
  const since = useSince(place, folder.data);
  const [order, orderBy] = useOrder();
  const [picked, select] = useState(NO_SELECTION);
  const [restored, setRestored] = useState<Restored>();
  const [isActivityOpen, setActivityOpen] = useState(false);
  const [isRewindOpen, setRewindOpen] = useState(false);
  const restoreEntries = useRestoreEntries(place, time, setRestored);

  const entries = useMemo(() => sorted(folder.data?.entries ?? [], order), [folder.data, order]);
  const selection = useMemo(() => keep(picked, entries, idOf), [picked, entries]);
  const chosen = entries.filter(({ id }) => selection.chosen.has(id));
  const different = entries.filter(({ id }) => (since.get(id) ?? 'same') !== 'same');
  const sinceOf = ({ id }: Entry) => since.get(id);
  const goToTime = (newTime: number) => goTo({ view: 'past', place, time: newTime });
  const open = (entry: Entry) => {
    const [download] = downloadOf(place, [entry], sinceOf);
    if (entry.kind === 'dir') goTo({ view: 'past', place: childOf(place, entry.name), time });
    else if (entry.kind === 'file' && sinceOf(entry) === 'same')
      goTo({ view: 'preview', place: childOf(place, entry.name) });
    else if (download) act(download.run);
    else if (sinceOf(entry) !== undefined)
      notify(t('{name} is no longer here. It opens once it is restored.', { name: quoted(entry.name) }));
  };
  const actions = [
    ...(canChange
      ? [{ label: t('Restore'), icon: RotateCcw, run: () => restoreEntries.mutate(chosen) }]
      : []),
    ...downloadOf(place, chosen, sinceOf),
  ];
  return (
    <section className="pane past" aria-busy={folder.isPlaceholderData || restoreEntries.isPending}>
      <header className="pane-head">
        <Crumbs place={withPath(place, [])} start={useCrumbs(place, time)} linkProps={() => ({})} />
        <div className="pane-tools">
          <Button onClick={() => setActivityOpen(true)} aria-label={t('Activity')}>
            <ScrollText aria-hidden />
            <span className="wide-only">{t('Activity')}</span>
          </Button>
          {canChange && (
            <Button onClick={() => setRewindOpen(true)} aria-label={t('Rewind to this time…')}>
              <Rewind aria-hidden />
              <span className="wide-only">{t('Rewind to this time…')}</span>
            </Button>
          )}
          <Button variant="main" onClick={() => goTo({ view: 'folder', place })}>
            <Undo2 aria-hidden />
            {t('Back to today')}
          </Button>
        </div>
      </header>
      <MomentBar time={time} steps={steps} onChoose={goToTime} />
      {chosen.length > 0 ? (
        <SelectionBar count={chosen.length} actions={actions} onClear={() => select(NO_SELECTION)} />
      ) : (
        <div className="pane-bar soft">
          {folder.data && !folder.error && <span>{counted(entries.length, 'item')}</span>}
          {different.length > 0 && (
            <Button
              variant="quiet"
              className="past-different"
              onClick={() => select({ ...NO_SELECTION, chosen: new Set(different.map(idOf)) })}
            >
              {t('Select changed items ({count})', { count: different.length })}
            </Button>
          )}
        </div>
      )}
      <Content
        data={folder.data}
        error={folder.error}
        refetch={folder.refetch}
        list={
          <Grid
            label={t('Files at that time')}
            className="files past-files"
            rows={entries}
            columns={pastColumns(place, time, sinceOf)}
            idOf={idOf}
            textOf={({ name }) => name}
            order={order}
            onOrder={orderBy}
            selection={selection}
            onSelect={select}
            onOpen={open}
            actions={chosen.length > 0 ? actions : []}
          />
        }
      />
      {isActivityOpen && <ActivityDialog place={place} onClose={() => setActivityOpen(false)} />}
      {isRewindOpen && <RewindDialog place={place} time={time} onClose={() => setRewindOpen(false)} />}
      {restored && <RefusedDialog restored={restored} onClose={() => setRestored(undefined)} />}
    </section>
  );
}

function idOf({ id }: Entry): string {
  return id;
}

interface ContentProps {
  data: PastFolder | undefined;
  error: unknown;
  refetch: () => unknown;
  list: ReactNode;
}

function Content({ data, error, refetch, list }: ContentProps) {
  if (error instanceof Problem && error.code === 'not_found') {
    return (
      <Empty icon={<CalendarClock />} title={t('No history for this date')}>
        {t('The folder did not exist yet, or its history does not go back that far. Choose a later time.')}
      </Empty>
    );
  }
  if (error) return <Failed error={error} onRetry={refetch} />;
  if (data === undefined) return <Loading />;
  if (data.entries.length > 0) return list;
  return <Empty icon={<FolderOpen />} title={t('The folder was empty')} />;
}

/** Versions are looked up by the file's current name. */
function downloadOf(
  folder: Place,
  chosen: readonly Entry[],
  sinceOf: (entry: Entry) => Since | undefined,
): Action[] {
  const [entry] = chosen;
  if (chosen.length !== 1 || entry?.kind !== 'file') return [];
  if (!['same', 'changed'].includes(sinceOf(entry) ?? '')) return [];
  const run = () => downloadFile(childOf(folder, entry.name), entry.name, entry.version);
  return [{ label: t('Download'), icon: Download, run }];
}

/** Breadcrumbs that keep the selected time. */
function useCrumbs(place: Place, time: number): Crumb[] {
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, enabled: place.ns !== undefined });
  const names = namesOf(place);
  const trail = names.map((name, depth): Crumb => {
    return { name, to: { view: 'past', place: withPath(place, names.slice(0, depth + 1)), time } };
  });
  const root = { view: 'past', place: withPath(place, []), time } as const;
  if (place.ns === undefined) return [{ name: t('My files'), to: root }, ...trail];
  const name = shared.data?.find(({ ns }) => ns === place.ns)?.name ?? '…';
  return [{ name: t('Shared with me'), to: { view: 'shared' } }, { name, to: root }, ...trail];
}

/** A deleted folder takes its permissions from the enclosing folder. */
function useCanChange(place: Place): boolean {
  const [here, top] = [useDetails(place), useDetails(withPath(place, []))];
  const role = here.data?.role ?? top.data?.role ?? (place.ns === undefined ? 'owner' : 'viewer');
  return rightsOf(role).canChange;
}

/** How each entry has changed since, once both listings have loaded. */
function useSince(place: Place, then: PastFolder | undefined): Map<string, Since> {
  const now = useFolder(place);
  const isGone = now.error instanceof Problem && now.error.code === 'not_found';
  const entries = now.data?.isComplete ? now.data.entries : undefined;
  return useMemo(() => {
    const known = isGone ? [] : entries;
    return then && known ? sinceThen(then.entries, known) : new Map<string, Since>();
  }, [then, entries, isGone]);
}
