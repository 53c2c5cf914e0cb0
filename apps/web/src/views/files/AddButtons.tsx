import { ChevronDown, FilePlus, FileUp, FolderPlus, FolderUp, Plus, Upload } from 'lucide-react';
import { useRef, type ChangeEvent, type RefObject } from 'react';
import type { Place } from '../../places/place';
import { notify } from '../../state/notices';
import { usePaletteActions } from '../../state/offers';
import { Button } from '../../ui/Button';
import { Input } from '../../ui/Input';
import { Menu } from '../../ui/Menu';
import { pickChosen } from '../../upload/pick';
import { t } from '../../words/words';
import { useAddUploads } from '../uploads/useAddUploads';

interface Add {
  create: (what: 'create' | 'create-file') => void;
  onChosen: (event: ChangeEvent<HTMLInputElement>) => void;
  files: RefObject<HTMLInputElement | null>;
  folder: RefObject<HTMLInputElement | null>;
}

/** Actions that add content to a folder. */
export function useAddActions(place: Place, create: Add['create']): Add {
  const addUploads = useAddUploads();
  const files = useRef<HTMLInputElement>(null);
  const folder = useRef<HTMLInputElement>(null);
  const onChosen = ({ target }: ChangeEvent<HTMLInputElement>) => {
    addUploads(place, pickChosen(target.files ?? []));
    // The browser's chooser reports only files.
    if (target.webkitdirectory)
      notify(t('Empty folders are left out. To keep them, drop the folder on this page.'));
    // Reset the input, so that the same file can be chosen again.
    target.value = '';
  };
  return { create, onChosen, files, folder };
}

export function AddButtons({ add, canCreate }: { add: Add; canCreate: boolean }) {
  const { files, folder, onChosen, create } = add;
  const uploadFiles = { label: t('Files'), icon: FileUp, run: () => files.current?.click() };
  const uploadFolder = { label: t('A folder'), icon: FolderUp, run: () => folder.current?.click() };
  const actions = [uploadFiles, uploadFolder];
  const newFolder = { label: t('New folder'), icon: FolderPlus, run: () => create('create') };
  const newFile = { label: t('New text file'), icon: FilePlus, run: () => create('create-file') };
  const creating = canCreate ? [newFolder, newFile] : [];
  const uploading = [
    { ...uploadFiles, label: t('Upload files') },
    { ...uploadFolder, label: t('Upload a folder') },
  ];
  usePaletteActions(t('Upload'), actions);
  usePaletteActions('', creating);
  return (
    <>
      {canCreate && (
        <>
          <Button
            className="wide-only pane-icon"
            onClick={newFile.run}
            aria-label={newFile.label}
            title={newFile.label}
          >
            <FilePlus aria-hidden />
          </Button>
          <Button className="wide-only" onClick={newFolder.run}>
            <FolderPlus aria-hidden />
            {newFolder.label}
          </Button>
        </>
      )}
      <Menu actions={actions}>
        <Button variant="main" className={canCreate ? 'wide-only' : ''}>
          <Upload aria-hidden />
          {t('Upload')}
          <ChevronDown aria-hidden />
        </Button>
      </Menu>
      {canCreate && (
        <Menu actions={[...uploading, ...creating]}>
          <Button variant="main" className="narrow-only" aria-label={t('Add')}>
            <Plus aria-hidden />
          </Button>
        </Menu>
      )}
      <Input ref={files} type="file" multiple hidden onChange={onChosen} aria-label={t('Files to upload')} />
      <Input
        ref={folder}
        type="file"
        webkitdirectory=""
        hidden
        onChange={onChosen}
        aria-label={t('Folder to upload')}
      />
    </>
  );
}
