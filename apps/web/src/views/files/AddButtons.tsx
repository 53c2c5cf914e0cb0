import { ChevronDown, FileUp, FolderPlus, FolderUp, Upload } from 'lucide-react';
import { useRef, type ChangeEvent, type RefObject } from 'react';
import type { Place } from '../../places/place';
import { usePaletteActions } from '../../state/offers';
import { Button } from '../../ui/Button';
import { Menu } from '../../ui/Menu';
import { pickChosen } from '../../upload/pick';
import { useUploads } from '../../upload/useUploads';
import { t } from '../../words/words';

interface Add {
  createFolder: () => void;
  onChosen: (event: ChangeEvent<HTMLInputElement>) => void;
  files: RefObject<HTMLInputElement | null>;
  folder: RefObject<HTMLInputElement | null>;
}

/** Actions that add content to a folder. */
export function useAddActions(place: Place, createFolder: () => void): Add {
  const { queue } = useUploads();
  const files = useRef<HTMLInputElement>(null);
  const folder = useRef<HTMLInputElement>(null);
  const onChosen = ({ target }: ChangeEvent<HTMLInputElement>) => {
    queue.add(place, pickChosen(target.files ?? []));
    // Reset the input, so that the same file can be chosen again.
    target.value = '';
  };
  return { createFolder, onChosen, files, folder };
}

export function AddButtons({ add, canCreate }: { add: Add; canCreate: boolean }) {
  const { files, folder, onChosen, createFolder } = add;
  const actions = [
    { label: t('Files'), icon: FileUp, run: () => files.current?.click() },
    { label: t('A folder'), icon: FolderUp, run: () => folder.current?.click() },
  ];
  const create = { label: t('New folder'), icon: FolderPlus, run: createFolder };
  usePaletteActions(t('Upload'), actions);
  usePaletteActions('', canCreate ? [create] : []);
  return (
    <>
      {canCreate && (
        <Button onClick={create.run} aria-label={create.label}>
          <FolderPlus aria-hidden />
          <span className="wide-only">{create.label}</span>
        </Button>
      )}
      <Menu actions={actions}>
        <Button variant="main">
          <Upload aria-hidden />
          {t('Upload')}
          <ChevronDown aria-hidden />
        </Button>
      </Menu>
      <input ref={files} type="file" multiple hidden onChange={onChosen} aria-label={t('Files to upload')} />
      <input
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
