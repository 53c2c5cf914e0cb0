import { EllipsisVertical, FolderOpen, History, Info, Pencil, Share2, Trash2 } from 'lucide-react';
import { useState } from 'react';
import type { Entry } from '../../api/schema';
import { childOf, parentOf, type Place } from '../../places/place';
import type { Rights } from '../../places/rights';
import { goTo, replaceView } from '../../places/router';
import { useChanges } from '../../state/changes';
import { Button, IconButton } from '../../ui/Button';
import { Menu, type Action } from '../../ui/Menu';
import { t } from '../../words/words';
import { FolderDialogs, type FolderDialogRequest } from '../files/FolderDialogs';
import { useKeepAction } from '../kept/useKeepAction';
import type { Siblings } from './useSiblings';

interface Props {
  place: Place;
  entry: Entry;
  rights: Rights;
  siblings: Siblings;
}

/** What can be done with the open file. */
export function PreviewActions({ place, entry, rights, siblings }: Props) {
  const changes = useChanges();
  const [dialog, openDialog] = useState<FolderDialogRequest>();
  const folder = parentOf(place);
  const isMember = place.link === undefined;
  const show = (name: string) => replaceView(siblings.viewOf(childOf(folder, name)));
  const keepAction = useKeepAction();
  const remove = async () => {
    if (!(await changes.remove(folder, [entry]))) return;
    const neighbour = siblings.next ?? siblings.previous;
    replaceView(neighbour ? siblings.viewOf(neighbour.place) : siblings.origin);
  };
  const canShare = isMember && rights.canShare;
  const share = () => openDialog({ what: 'share', place, entry });
  const offers: [boolean, Action][] = [
    [canShare, { label: t('Share'), icon: Share2, run: share }],
    [
      siblings.origin.view !== 'folder',
      { label: t('Open its folder'), icon: FolderOpen, run: () => goTo({ view: 'folder', place: folder }) },
    ],
    ...keepAction([[place, entry]]).map((action): [boolean, Action] => [true, action]),
    [isMember, { label: t('Details'), icon: Info, run: () => openDialog({ what: 'details', place, entry }) }],
    [isMember, { label: t('Versions'), icon: History, run: () => openDialog({ what: 'versions', place }) }],
    [
      rights.canChange,
      { label: t('Rename'), icon: Pencil, run: () => openDialog({ what: 'rename', entry }) },
    ],
    [rights.canChange, { label: t('Delete'), icon: Trash2, isDangerous: true, run: remove }],
  ];
  const actions = offers.filter(([isOffered]) => isOffered).map(([, action]) => action);
  if (actions.length === 0) return null;
  return (
    <>
      {canShare && (
        <Button variant="main" className="preview-share" onClick={share}>
          <Share2 aria-hidden />
          {t('Share')}
        </Button>
      )}
      <Menu actions={actions}>
        <IconButton label={t('More file options')}>
          <EllipsisVertical />
        </IconButton>
      </Menu>
      <FolderDialogs folder={folder} dialog={dialog} onOpen={openDialog} onRenamed={show} />
    </>
  );
}
