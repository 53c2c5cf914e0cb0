import { EllipsisVertical, History, Info, Pencil, Share2, Trash2 } from 'lucide-react';
import { useState } from 'react';
import type { Entry } from '../../api/schema';
import { childOf, parentOf, type Place } from '../../places/place';
import type { Rights } from '../../places/rights';
import { replaceView } from '../../places/router';
import { useChanges } from '../../state/changes';
import { IconButton } from '../../ui/Button';
import { Menu, type Action } from '../../ui/Menu';
import { t } from '../../words/words';
import { FolderDialogs, type FolderDialogRequest } from '../files/FolderDialogs';

interface Props {
  place: Place;
  entry: Entry;
  rights: Rights;
  /** The file to show once this one is deleted. */
  neighbour: Entry | undefined;
}

/** What can be done with the open file. */
export function PreviewActions({ place, entry, rights, neighbour }: Props) {
  const changes = useChanges();
  const [dialog, openDialog] = useState<FolderDialogRequest>();
  const folder = parentOf(place);
  const isMember = place.link === undefined;
  const show = (name: string) => replaceView({ view: 'preview', place: childOf(folder, name) });
  const remove = async () => {
    if (!(await changes.remove(folder, [entry]))) return;
    if (neighbour) show(neighbour.name);
    else replaceView({ view: 'folder', place: folder });
  };
  const offers: [boolean, Action][] = [
    [
      isMember && rights.canShare,
      { label: t('Share'), icon: Share2, run: () => openDialog({ what: 'share', place, entry }) },
    ],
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
      <Menu actions={actions}>
        <IconButton label={t('More file options')}>
          <EllipsisVertical />
        </IconButton>
      </Menu>
      <FolderDialogs folder={folder} dialog={dialog} onOpen={openDialog} onRenamed={show} />
    </>
  );
}
