import type { Entry } from '../../api/schema';
import { childOf, type Place } from '../../places/place';
import { useChanges } from '../../state/changes';
import { quoted } from '../../text/text';
import { ActivityDialog } from '../history/ActivityDialog';
import { ShareDialog } from '../sharing/ShareDialog';
import { FolderChooser } from './FolderChooser';
import { NameDialog } from './NameDialog';
import { VersionsDialog } from './VersionsDialog';
import { counted, t } from '../../words/words';

/** The dialog currently open. */
export type FolderDialogRequest =
  | { what: 'create' }
  | { what: 'rename'; entry: Entry }
  | { what: 'move'; entries: readonly Entry[] }
  | { what: 'copy'; entries: readonly Entry[] }
  | { what: 'activity'; place: Place }
  | { what: 'versions'; entry: Entry }
  | { what: 'share'; place: Place; entry: Pick<Entry, 'name' | 'kind' | 'ns'> };

interface Props {
  folder: Place;
  dialog: FolderDialogRequest | undefined;
  onClose: () => void;
  onCreated: (id: string) => void;
}

export function FolderDialogs({ folder, dialog, onClose, onCreated }: Props) {
  const changes = useChanges();
  switch (dialog?.what) {
    case undefined:
      return null;
    case 'create': {
      const create = async (name: string) => onCreated(await changes.createFolder(folder, name));
      return <NameDialog title={t('New folder')} submit={t('Create')} onClose={onClose} onName={create} />;
    }
    case 'rename': {
      const { entry } = dialog;
      const rename = (name: string) => changes.rename(folder, entry, name);
      return (
        <NameDialog
          title={t('Rename')}
          submit={t('Rename')}
          name={entry.name}
          onClose={onClose}
          onName={rename}
        />
      );
    }
    case 'move': {
      const { entries } = dialog;
      const name = entries.length === 1 ? quoted(entries[0]?.name ?? '') : counted(entries.length, 'item');
      const title = t('Move {name}', { name });
      const move = (target: Place) => changes.move(folder, entries, target);
      return (
        <FolderChooser
          title={title}
          submit={t('Move here')}
          start={folder}
          canLeave
          onClose={onClose}
          onChoose={move}
        />
      );
    }
    case 'copy': {
      const { entries } = dialog;
      const name = entries.length === 1 ? quoted(entries[0]?.name ?? '') : counted(entries.length, 'item');
      const copy = (target: Place) => changes.copy(folder, entries, target);
      return (
        <FolderChooser
          title={t('Copy {name}', { name })}
          submit={t('Copy here')}
          start={folder}
          canStay
          canLeave
          onClose={onClose}
          onChoose={copy}
        />
      );
    }
    case 'activity':
      return <ActivityDialog place={dialog.place} onClose={onClose} />;
    case 'versions':
      return <VersionsDialog file={childOf(folder, dialog.entry.name)} onClose={onClose} />;
    case 'share':
      return <ShareDialog place={dialog.place} entry={dialog.entry} onClose={onClose} />;
  }
}
