import {
  CalendarClock,
  Copy,
  Download,
  FolderInput,
  History,
  Info,
  Link,
  Lock,
  LockOpen,
  Pencil,
  ScrollText,
  Share2,
  Star,
  StarOff,
  Trash2,
} from 'lucide-react';
import type { Entry } from '../../api/schema';
import { addressOf } from '../../places/address';
import { childOf, nameOf, type Place } from '../../places/place';
import type { Rights } from '../../places/rights';
import { goTo } from '../../places/router';
import { downloadArchive, downloadFile } from '../../state/downloads';
import { useChanges } from '../../state/changes';
import { useLocks } from '../../state/locks';
import { useFavourites } from '../../state/marks';
import { notify } from '../../state/notices';
import type { Action } from '../../ui/Menu';
import { useKeepAction } from '../kept/useKeepAction';
import { copyText } from '../sharing/copy';
import type { FolderDialogRequest } from './FolderDialogs';
import { t } from '../../words/words';

/** The actions for a folder's entries, shared by the toolbar, menus and shortcuts. */
export function useFolderActions(
  folder: Place,
  rights: Rights,
  openDialog: (dialog: FolderDialogRequest) => void,
  isBarred = ({ closed }: Entry) => closed === true,
) {
  const changes = useChanges();
  const favourites = useFavourites();
  const locks = useLocks(folder);
  const keepAction = useKeepAction();
  return (entries: readonly Entry[]): Action[] => {
    const [entry] = entries;
    if (entry === undefined || entries.some(isBarred)) return [];
    // A team's manager arranges and shares a closed folder without reading it.
    const isOpen = !entries.some(({ closed }) => closed);
    const isOne = entries.length === 1;
    const isGuest = folder.link !== undefined;
    const place = childOf(folder, entry.name);
    const isFavourite = isOne && !isGuest && favourites.has(entry);
    const isLocked = locks.isLocked(entry.name);
    const canLock =
      isOne && !isGuest && (locks.isForeign(entry.name) ? rights.canShare : isLocked || rights.canChange);
    const action = (isOffered: boolean, offered: Action) => (isOffered ? [offered] : []);
    const pass = [
      ...action(isOpen && rights.canSee, {
        label: t('Download'),
        icon: Download,
        run: () => download(folder, entries),
      }),
      ...action(isOne && rights.canShare && !isGuest, {
        label: t('Share'),
        icon: Share2,
        run: () => openDialog({ what: 'share', place: childOf(folder, entry.name), entry }),
      }),
      ...action(isOpen && isOne && !isGuest && rights.canSee, {
        label: t('Copy link'),
        icon: Link,
        isMinor: true,
        run: () => copyAddress(entry),
      }),
    ];
    const arrange = [
      ...action(isOne && rights.canChange, {
        label: t('Rename'),
        icon: Pencil,
        keys: 'F2',
        run: () => openDialog({ what: 'rename', entry }),
      }),
      ...action(rights.canChange, {
        label: t('Move'),
        icon: FolderInput,
        run: () => openDialog({ what: 'move', entries }),
      }),
      ...action(isOpen && rights.canChange && entries.every(({ kind }) => kind !== 'link'), {
        label: t('Copy'),
        icon: Copy,
        run: () => openDialog({ what: 'copy', entries }),
      }),
    ];
    const mark = [
      ...action(isOne && !isGuest, {
        label: isFavourite ? t('Unfavourite') : t('Favourite'),
        icon: isFavourite ? StarOff : Star,
        run: () => favourites.set(place, !isFavourite),
      }),
      ...(rights.canSee ? keepAction(entries.map((each) => [childOf(folder, each.name), each])) : []),
      ...action(canLock && (isLocked || entry.kind === 'file'), {
        label: isLocked ? t('Unlock') : t('Lock'),
        icon: isLocked ? LockOpen : Lock,
        run: () => (isLocked ? locks.unlock(entry.name) : locks.lock(entry.name)),
      }),
    ];
    const inspect = [
      ...action(isOne && !isGuest && rights.canSee, {
        label: t('Details'),
        icon: Info,
        run: () => openDialog({ what: 'details', place, entry }),
      }),
      ...action(isOne && entry.kind === 'file' && !isGuest, {
        label: t('Versions'),
        icon: History,
        run: () => openDialog({ what: 'versions', place }),
      }),
      ...action(isOne && !isGuest && rights.canSee, {
        label: t('Activity'),
        icon: ScrollText,
        run: () => openDialog({ what: 'activity', place }),
      }),
      ...action(isOne && !isGuest && rights.canSee && entry.kind === 'dir', {
        label: t('Folder history'),
        icon: CalendarClock,
        run: () => goTo({ view: 'past', place, time: Date.now() }),
      }),
    ];
    const remove = action(rights.canChange, {
      label: t('Delete'),
      icon: Trash2,
      keys: 'Del',
      isDangerous: true,
      run: () => changes.remove(folder, entries),
    });
    return Object.entries({ pass, arrange, ...(isOpen && { mark, inspect }), remove }).flatMap(
      ([group, actions]) => actions.map((each) => ({ ...each, group })),
    );
  };
}

async function copyAddress({ id }: Entry) {
  const address = location.origin + addressOf({ view: 'item', id });
  const isCopied = await copyText(address);
  notify(
    isCopied
      ? t('Link copied. It works for people who have access.')
      : `${t('Copy this address')}: ${address}`,
  );
}

/** Downloads a single file directly, and any other selection as an archive. */
function download(folder: Place, entries: readonly Entry[]): Promise<void> {
  const only = entries.length === 1 ? entries[0] : undefined;
  if (only?.kind === 'file') return downloadFile(childOf(folder, only.name), only.name);
  return downloadArchive(folder, only?.name ?? (nameOf(folder) || 'files'), entries);
}
