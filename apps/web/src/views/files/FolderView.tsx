import { useQuery } from '@tanstack/react-query';
import { CalendarClock, EllipsisVertical, ScrollText, Share2 } from 'lucide-react';
import { useState } from 'react';
import { fetchShared } from '../../api/sharing';
import { withPath, nameOf, type Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { goTo, ViewLink } from '../../places/router';
import { useDetails } from '../../state/folder';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { usePaletteActions } from '../../state/offers';
import { findTree } from '../../state/tree';
import { Button, IconButton } from '../../ui/Button';
import { Menu } from '../../ui/Menu';
import { ActivityDialog } from '../history/ActivityDialog';
import { ShareDialog } from '../sharing/ShareDialog';
import type { Crumb } from './Crumbs';
import { FolderPane } from './FolderPane';
import { t } from '../../words/words';

/** A folder that the user owns or that is shared with them. */
export function FolderView({ place }: { place: Place }) {
  const isOwn = place.ns === undefined;
  const isTop = place.path === '/';
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, enabled: !isOwn });
  const details = useDetails(place);
  const [tree, share] = useState<Place>();
  const top = shared.data?.find(({ ns }) => ns === place.ns);
  // Until the role loads, assume ownership at home and read-only access elsewhere.
  const role = details.data?.role ?? top?.role ?? (isOwn ? 'owner' : 'viewer');
  const canShare = rightsOf(role).canShare && !(isOwn && isTop);
  const [isActivityShown, showActivity] = useState(false);
  const more = [
    { label: t('Activity'), icon: ScrollText, run: () => showActivity(true) },
    {
      label: t('Folder history'),
      icon: CalendarClock,
      run: () => goTo({ view: 'past', place, time: Date.now() }),
    },
  ];
  const shareIt = {
    label: t('Share this folder'),
    icon: Share2,
    run: () => void findTree(place).then(share, notifyProblem),
  };
  const name = isTop ? (top?.name ?? '') : nameOf(place);
  usePaletteActions(name || t('My files'), canShare ? [shareIt, ...more] : more);
  const ns = details.data?.ns ?? (isTop ? place.ns : undefined);
  return (
    <>
      <FolderPane
        key={`${place.ns ?? ''}:${place.path}`}
        place={place}
        role={role}
        start={crumbsTo(place, top?.name ?? '…')}
        note={
          ns !== undefined &&
          rightsOf(role).canChange && (
            <ViewLink to={{ view: 'trash', place: { ns, path: '/' } }}>{t('Deleted files')}</ViewLink>
          )
        }
        tools={
          <>
            <Menu actions={more}>
              <IconButton label={t('More folder options')}>
                <EllipsisVertical />
              </IconButton>
            </Menu>
            {canShare && (
              <Button onClick={shareIt.run} aria-label={shareIt.label}>
                <Share2 aria-hidden />
                <span className="wide-only">{t('Share')}</span>
              </Button>
            )}
          </>
        }
      />
      {isActivityShown && <ActivityDialog place={place} onClose={() => showActivity(false)} />}
      {tree && (
        <ShareDialog
          place={place}
          entry={{ name, kind: 'dir', ...(tree.path === '/' && tree.ns !== undefined && { ns: tree.ns }) }}
          onClose={() => share(undefined)}
        />
      )}
    </>
  );
}

function crumbsTo(place: Place, sharedName: string): Crumb[] {
  const root = { view: 'folder', place: withPath(place, []) } as const;
  if (place.ns === undefined) return [{ name: t('My files'), to: root }];
  return [
    { name: t('Shared with me'), to: { view: 'shared' } },
    { name: sharedName, to: root },
  ];
}
