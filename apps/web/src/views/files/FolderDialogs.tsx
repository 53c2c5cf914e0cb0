import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { goTo } from '../../places/router';
import { useChanges } from '../../state/changes';
import { quoted } from '../../text/text';
import { markNew } from '../preview/text/drafts';
import { FolderChooser } from './FolderChooser';
import { NameDialog } from './NameDialog';
import { counted, t } from '../../words/words';
import { laterView } from '../later';

const ActivityDialog = laterView('ActivityDialog', null);
const DetailsPanel = laterView('DetailsPanel', null);
const RewindDialog = laterView('RewindDialog', null);
const ShareDialog = laterView('ShareDialog', null);
const VersionsDialog = laterView('VersionsDialog', null);

/** The dialog currently open. */
export type FolderDialogRequest =
  | { what: 'create' | 'create-file' }
  | { what: 'rename'; entry: Entry }
  | { what: 'move'; entries: readonly Entry[] }
  | { what: 'copy'; entries: readonly Entry[] }
  | { what: 'activity'; place: Place }
  | { what: 'rewind'; place: Place }
  | { what: 'versions'; place: Place }
  | { what: 'share' | 'details'; place: Place; entry: Pick<Entry, 'name' | 'kind' | 'ns'> };

interface Props {
  folder: Place;
  dialog: FolderDialogRequest | undefined;
  /** Replaces the dialog with another, or closes it. */
  onOpen: (dialog: FolderDialogRequest | undefined) => void;
  onCreated?: (id: string) => void;
  onRenamed?: (name: string) => void;
}

export function FolderDialogs({ folder, dialog, onOpen, onCreated, onRenamed }: Props) {
  const onClose = () => onOpen(undefined);
  const changes = useChanges();
  switch (dialog?.what) {
    case undefined:
      return null;
    case 'create': {
      const create = async (name: string) => {
        const { id } = await changes.createFolder(folder, name);
        onCreated?.(id);
      };
      return (
        <NameDialog
          kind="dir"
          title={t('New folder')}
          submit={t('Create')}
          onClose={onClose}
          onName={create}
        />
      );
    }
    case 'create-file': {
      const create = async (name: string) => {
        const place = await changes.createFile(folder, name);
        markNew(place);
        goTo({ view: 'preview', place });
      };
      return (
        <NameDialog
          kind="file"
          title={t('New text file')}
          submit={t('Create')}
          proposal={`${t('Untitled')}.txt`}
          onClose={onClose}
          onName={create}
        />
      );
    }
    case 'rename': {
      const { entry } = dialog;
      const rename = async (name: string) => {
        await changes.rename(folder, entry, name);
        onRenamed?.(name);
      };
      return (
        <NameDialog
          kind={entry.kind}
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
    case 'rewind':
      return <RewindDialog place={dialog.place} onClose={onClose} />;
    case 'versions':
      return <VersionsDialog file={dialog.place} onClose={onClose} />;
    case 'details':
      return <DetailsPanel place={dialog.place} entry={dialog.entry} onOpen={onOpen} />;
    case 'share':
      return <ShareDialog place={dialog.place} entry={dialog.entry} onClose={onClose} />;
  }
}
