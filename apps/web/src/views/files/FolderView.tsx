import { useQuery } from '@tanstack/react-query';
import { CalendarClock, EllipsisVertical, Images, Info, Rewind, ScrollText, Share2 } from 'lucide-react';
import { useEffect, useState } from 'react';
import { fetchShared } from '../../api/sharing';
import { withPath, nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo, replaceView } from '../../places/router';
import { useDetails } from '../../state/folder';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { usePaletteActions } from '../../state/offers';
import { findTree } from '../../state/tree';
import { Button, IconButton } from '../../ui/Button';
import { Menu } from '../../ui/Menu';
import { useKeepAction } from '../kept/useKeepAction';
import type { Crumb } from './Crumbs';
import type { FolderDialogRequest } from './FolderDialogs';
import { FolderPane } from './FolderPane';
import { t } from '../../words/words';

/** A folder that the user owns or that is shared with them. */
export function FolderView({ place }: { place: Place }) {
  return <Folder key={`${place.ns ?? ''}:${place.path}`} place={place} />;
}

function Folder({ place }: { place: Place }) {
  const isOwn = place.ns === undefined;
  const isTop = place.path === '/';
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, enabled: !isOwn });
  const details = useDetails(place);
  const isFile = details.data?.kind === 'file' && details.isFetchedAfterMount && details.isSuccess;
  useEffect(() => {
    if (isFile) replaceView({ view: 'preview', place });
  }, [isFile, place]);
  const keepAction = useKeepAction();
  const [dialog, openDialog] = useState<FolderDialogRequest>();
  const top = shared.data?.find(({ ns }) => ns === place.ns);
  // Until the role loads, assume ownership at home and read-only access elsewhere.
  const role = details.data?.role ?? top?.role ?? (isOwn ? 'owner' : 'viewer');
  const canShare = rightsOf(role).canShare && !(isOwn && isTop);
  const name = isTop ? (top?.name ?? '') : nameOf(place);
  const open = async (what: 'share' | 'details') => {
    try {
      const tree = await findTree(place);
      const ns = tree.path === '/' ? tree.ns : undefined;
      openDialog({ what, place, entry: { name: name || t('My files'), kind: 'dir', ns } });
    } catch (error) {
      notifyProblem(error);
    }
  };
  const rewind = {
    label: t('Rewind this folder…'),
    icon: Rewind,
    run: () => openDialog({ what: 'rewind', place }),
  };
  const more = [
    { label: t('Details'), icon: Info, run: () => open('details') },
    { label: t('Photos in this folder'), icon: Images, run: () => goTo({ view: 'photos', folder: place }) },
    ...(details.data && rightsOf(role).canSee && !(isOwn && isTop)
      ? keepAction([[place, { ...details.data, name }]])
      : []),
    { label: t('Activity'), icon: ScrollText, run: () => openDialog({ what: 'activity', place }) },
    {
      label: t('Folder history'),
      icon: CalendarClock,
      run: () => showHistory(place),
    },
    ...(rightsOf(role).canChange ? [rewind] : []),
  ];
  const shareIt = {
    label: t('Share this folder'),
    icon: Share2,
    run: () => open('share'),
  };
  usePaletteActions(name || t('My files'), canShare ? [shareIt, ...more] : more);
  return (
    <FolderPane
      dialogState={[dialog, openDialog]}
      place={place}
      role={role}
      start={crumbsTo(place, top?.name ?? '…')}
      tools={(hasSelection) => (
        <>
          <Menu actions={canShare && hasSelection ? [shareIt, ...more] : more}>
            <IconButton label={t('More folder options')}>
              <EllipsisVertical />
            </IconButton>
          </Menu>
          {/* A selection has its own Share button. */}
          {canShare && !hasSelection && (
            <Button onClick={shareIt.run} aria-label={shareIt.label}>
              <Share2 aria-hidden />
              <span className="wide-only">{t('Share')}</span>
            </Button>
          )}
        </>
      )}
    />
  );
}

function showHistory(place: Place) {
  goTo({ view: 'past', place, time: Date.now() });
}

function crumbsTo(place: Place, sharedName: string): Crumb[] {
  const root = { view: 'folder', place: withPath(place, []) } as const;
  if (place.ns === undefined) return [{ name: t('My files'), to: root }];
  return [
    { name: t('Shared with me'), to: { view: 'shared' } },
    { name: sharedName, to: root },
  ];
}
