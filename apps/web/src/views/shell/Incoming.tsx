import { useEffect, useState } from 'react';
import { HOME } from '../../places/place';
import { act, quietly } from '../../state/act';
import { hasIncoming, takeIncoming } from '../../state/offline';
import { pickChosen } from '../../upload/pick';
import { counted, t } from '../../words/words';
import { FolderChooser } from '../files/FolderChooser';
import { useAddUploads } from '../uploads/useAddUploads';

/** Asks where to store files shared from another app. */
export function Incoming() {
  const addUploads = useAddUploads();
  const [files, setFiles] = useState<File[]>([]);
  useEffect(() => {
    const take = (isWaiting: boolean) => {
      if (isWaiting) act(() => takeIncoming().then(setFiles));
    };
    // Without storage, nothing can have been shared with the app.
    quietly(hasIncoming().then(take));
  }, []);
  if (files.length === 0) return null;
  return (
    <FolderChooser
      title={t('Upload {files} to', { files: counted(files.length, 'file') })}
      submit={t('Upload here')}
      start={HOME}
      canStay
      onClose={() => setFiles([])}
      onChoose={(folder) => addUploads(folder, pickChosen(files))}
    />
  );
}
