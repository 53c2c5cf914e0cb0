import { useQueryClient } from '@tanstack/react-query';
import { FolderOpen, LayoutGrid, List, SearchX } from 'lucide-react';
import { use, useEffect, useMemo, useState, type KeyboardEvent, type ReactNode } from 'react';
import { Problem } from '../../api/problem';
import type { Entry, Role } from '../../api/schema';
import { childOf, HOME, isSame, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo, ViewLink } from '../../places/router';
import { NO_TERMS } from '../../places/terms';
import { act } from '../../state/act';
import { useChanges } from '../../state/changes';
import { useIsDrawn } from '../../state/drawn';
import { saveFirstScreen } from '../../state/first-screen';
import { loadWhole, useFolder } from '../../state/folder';
import { notifyProblem } from '../../state/notices';
import { usePaletteActions } from '../../state/offers';
import { keep, NO_SELECTION, only } from '../../state/selection';
import { SessionContext } from '../../state/session';
import { useSizedEntries } from '../../state/sizes';
import { sorted } from '../../state/sorting';
import { Button, IconButton } from '../../ui/Button';
import { Grid } from '../../ui/grid/Grid';
import { Tiles } from '../../ui/grid/Tiles';
import { Empty, Failed, Loading } from '../../ui/States';
import { pickDropped } from '../../upload/pick';
import { counted, t } from '../../words/words';
import { useAddUploads } from '../uploads/useAddUploads';
import { AddButtons, useAddActions } from './AddButtons';
import { columnsOf } from './columns';
import { Crumbs, type Crumb } from './Crumbs';
import { FilterField } from './FilterField';
import { FolderDialogs, type FolderDialogRequest } from './FolderDialogs';
import { NoAccess } from './NoAccess';
import { SelectionBar } from './SelectionBar';
import { SortMenu } from './SortMenu';
import { Summary } from './Summary';
import { Tile } from './Tile';
import { useControlled } from './useControlled';
import { dragProps, useDrop } from './useDrop';
import { useFilter } from './useFilter';
import { useFolderActions } from './useFolderActions';
import { useOrder } from './useOrder';
import { useLayout, type Layout } from './useLayout';
import './folder.css';
import './tile.css';

interface Props {
  place: Place;
  role: Role;
  start: readonly Crumb[];
  /** Extra toolbar buttons, shown next to the add buttons. */
  tools?: (hasSelection: boolean) => ReactNode;
  /** The open dialog, if the tools open dialogs too. */
  dialogState?: [FolderDialogRequest | undefined, (dialog: FolderDialogRequest | undefined) => void];
}

/** A folder's listing, toolbar and actions. */
export function FolderPane({ place, role, start, tools, dialogState }: Props) {
  const folder = useFolder(place, true);
  const isEnded = folder.error instanceof Problem && folder.error.isAccessEnded;
  // A guest has no files of their own.
  const isGuestHome = use(SessionContext)?.is_guest === true && isSame(place, HOME);
  const granted = rightsOf(isEnded ? 'viewer' : role);
  const rights = { ...granted, canAdd: granted.canAdd && !isGuestHome };
  const client = useQueryClient();
  const changes = useChanges();
  const addUploads = useAddUploads();
  const [order, orderBy, setOrder] = useOrder();
  const [picked, select] = useState(NO_SELECTION);
  const isDrawn = useIsDrawn();
  const ownDialogState = useState<FolderDialogRequest>();
  const [dialog, openDialog] = dialogState ?? ownDialogState;

  const isAccessible = !isInaccessible(folder.error);
  const known = useSizedEntries(place, isAccessible ? folder.data?.entries : undefined, order.by === 'size');
  const entries = useMemo(() => sorted(known ?? [], order), [known, order]);
  const { text, setText, shown, isOn } = useFilter(entries);
  const selection = useMemo(() => keep(picked, shown, idOf), [picked, shown]);
  const chosen = useMemo(() => shown.filter(({ id }) => selection.chosen.has(id)), [shown, selection]);
  const [layout, setLayout] = useLayout();
  useFirstScreen(
    isSame(place, HOME) && folder.isFetchedAfterMount && folder.isSuccess && !isOn ? entries : undefined,
  );
  const controlled = useControlled(place, entries, rights.canShare);
  const isBarred = ({ closed, name }: Entry) => closed === true && !controlled.includes(name);
  const actionsOf = useFolderActions(place, rights, openDialog, isBarred);
  usePaletteActions(
    chosen.length === 1 ? (chosen[0]?.name ?? '') : counted(chosen.length, 'item'),
    actionsOf(chosen),
  );
  const add = useAddActions(place, (what) => openDialog({ what }));
  const dropProps = useDrop({
    canAdd: rights.canAdd && (isAccessible || !rights.canSee),
    onFiles: (target, data) => {
      pickDropped(data).then((files) => addUploads(target, files), notifyProblem);
    },
    onEntries: (from, moved, to) => act(() => changes.move(from, moved, to)),
  });

  const open = (entry: Entry) => {
    const target = childOf(place, entry.name);
    if (entry.kind !== 'link') goTo({ view: entry.kind === 'dir' ? 'folder' : 'preview', place: target });
  };
  const searchBelow = () =>
    goTo({ view: 'search', folder: place, terms: { ...NO_TERMS, q: text, scope: 'folder' } });
  const hasBarred = chosen.some(isBarred);
  const onKey = (event: KeyboardEvent) => {
    const [entry] = chosen;
    if (!rights.canChange || entry === undefined || hasBarred) return;
    if (event.key === 'Delete') act(() => changes.remove(place, chosen));
    if (event.key === 'F2' && chosen.length === 1) openDialog({ what: 'rename', entry });
  };
  const rowProps = (entry: Entry) => {
    const isChosen = selection.chosen.has(entry.id);
    return {
      ...(rights.canChange &&
        !(isChosen ? hasBarred : isBarred(entry)) &&
        dragProps(place, () => (isChosen ? chosen : [entry]))),
      ...(entry.kind === 'dir' && !entry.closed && dropProps(childOf(place, entry.name))),
    };
  };

  const isAboutNothing =
    dialog?.what === 'details' &&
    !isSame(dialog.place, place) &&
    !entries.some(({ name }) => name === dialog.entry.name);

  const hasControls = isDrawn && entries.length > 0;
  const list = {
    label: t('Files'),
    rows: shown,
    idOf,
    textOf: ({ name }: Entry) => name,
    selection,
    onSelect: (changed: typeof picked) => {
      select(changed);
      // The details stand beside the list, and follow its selection.
      if (dialog?.what !== 'details' || changed.chosen.size !== 1) return;
      const entry = shown.find(({ id }) => changed.chosen.has(id));
      if (entry) openDialog({ what: 'details', place: childOf(place, entry.name), entry });
    },
    onOpen: open,
    onKey,
    actions: actionsOf(chosen),
    rowProps,
    scrollKey: `${place.link ?? ''}:${place.ns ?? ''}:${place.path}`,
  };

  return (
    <section className="pane" {...dropProps(place)}>
      <header className="pane-head">
        <Crumbs place={place} start={start} linkProps={dropProps} />
        {(isAccessible || !rights.canSee) && (
          <div className="pane-tools">
            {isDrawn && tools?.(chosen.length > 0)}
            {isDrawn && rights.canAdd && <AddButtons add={add} canCreate={rights.canChange} />}
          </div>
        )}
      </header>
      {!rights.canSee ? (
        <Empty icon={<FolderOpen />} title={t('You can add files here')}>
          {t(
            'Drop files and folders on this page, or use the button. Only the owner can see what is in this folder.',
          )}
        </Empty>
      ) : isEnded ? (
        <NoAccess place={place} openDialog={openDialog}>
          <Failed error={folder.error} onRetry={folder.refetch} />
        </NoAccess>
      ) : (
        <>
          {chosen.length > 0 ? (
            <SelectionBar
              count={chosen.length}
              actions={actionsOf(chosen)}
              onClear={() => select(NO_SELECTION)}
            />
          ) : (
            <div className="pane-bar">
              <Summary folder={isAccessible ? folder.data : undefined} />
              {entries.length > 0 && <FilterField text={text} onText={setText} />}
              {hasControls && <SortMenu order={order} onOrder={setOrder} />}
              {hasControls && <LayoutButtons layout={layout} onChoose={setLayout} />}
            </div>
          )}
          {folder.data?.isCut && isAccessible && (
            <p className="pane-cut">
              {t('This large folder is shown in part, to save data.')}
              <Button onClick={() => loadWhole(client, place)}>{t('Load all')}</Button>
            </p>
          )}
          <Content
            {...folder}
            canAdd={rights.canAdd}
            isHome={isSame(place, HOME)}
            isEmpty={isOn ? entries.length === 0 : shown.length === 0}
            list={
              shown.length === 0 ? (
                <Empty icon={<SearchX />} title={t('No matches found.')}>
                  <div className="pane-offers">
                    <Button onClick={() => setText('')}>{t('Clear search')}</Button>
                    {place.link === undefined && (
                      <Button onClick={searchBelow}>{t('Search subfolders and text')}</Button>
                    )}
                  </div>
                </Empty>
              ) : layout === 'tiles' ? (
                <Tiles
                  {...list}
                  compactCount={shown.findLastIndex(({ kind }) => kind === 'dir') + 1}
                  tile={(entry) => <Tile folder={place} entry={entry} />}
                />
              ) : (
                <Grid
                  {...list}
                  className="files"
                  columns={columnsOf(place, isDrawn, isBarred)}
                  order={order}
                  onOrder={orderBy}
                />
              )
            }
          />
        </>
      )}
      <FolderDialogs
        folder={place}
        dialog={isAboutNothing ? undefined : dialog}
        onOpen={openDialog}
        onCreated={(id) => select(only(id))}
      />
    </section>
  );
}

/** Records the screen for the next start, a moment after these rows have been drawn. */
function useFirstScreen(rows: readonly Entry[] | undefined) {
  useEffect(() => {
    const timer = rows && setTimeout(saveFirstScreen, 500);
    return () => clearTimeout(timer);
  }, [rows]);
}

function LayoutButtons({ layout, onChoose }: { layout: Layout; onChoose: (layout: Layout) => void }) {
  const layouts = [
    ['list', t('List view'), List],
    ['tiles', t('Grid view'), LayoutGrid],
  ] as const;
  return (
    <div className="shapes" role="group" aria-label={t('View')}>
      {layouts.map(([each, label, Icon]) => (
        <IconButton key={each} label={label} aria-pressed={layout === each} onClick={() => onChoose(each)}>
          <Icon />
        </IconButton>
      ))}
    </div>
  );
}

function idOf({ id }: Entry): string {
  return id;
}

/** Whether the folder is missing or inaccessible. */
function isInaccessible(error: unknown): boolean {
  return error instanceof Problem && ['denied', 'not_found', 'wrong_password'].includes(error.code);
}

interface ContentProps {
  data: { entries: readonly Entry[] } | undefined;
  error: unknown;
  refetch: () => unknown;
  canAdd: boolean;
  isHome: boolean;
  isEmpty: boolean;
  list: ReactNode;
}

/** The list, or a loading, empty or error state. */
function Content({ data, error, refetch, canAdd, isHome, isEmpty, list }: ContentProps) {
  // Hide cached contents once access is lost.
  if (error && (isInaccessible(error) || data === undefined))
    return <Failed error={error} onRetry={refetch} />;
  if (data === undefined) return <Loading />;
  if (!isEmpty) return list;
  return (
    <Empty icon={<FolderOpen />} title={t('This folder is empty')}>
      {canAdd && t('Drop files and folders here, or use the button above.')}
      {isHome && (
        <p>
          <ViewLink to={{ view: 'desktop' }}>{t('Get the desktop app')}</ViewLink>
        </p>
      )}
    </Empty>
  );
}
