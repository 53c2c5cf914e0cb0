import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';

interface Props {
  title: string;
  name: string;
  note?: string;
  onRename: (name: string) => Promise<unknown>;
  /** Fetches again what shows the name. A failed rename may have done a part. */
  refresh: () => Promise<unknown>;
  onClose: () => void;
}

/** Changes what a group or a team folder is called. */
export function RenameDialog({ title, name, note, onRename, refresh, onClose }: Props) {
  const [typed, setTyped] = useState(name);
  const rename = useMutation({ mutationFn: () => onRename(typed.trim()), onSettled: () => refresh() });
  return (
    <ConfirmDialog
      title={title}
      submit={t('Rename')}
      isBusy={rename.isPending}
      error={rename.error}
      onSubmit={() => rename.mutate(undefined, { onSuccess: onClose })}
      onClose={onClose}
    >
      <Field
        label={t('Name')}
        note={note}
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
        first="all"
        required
      />
    </ConfirmDialog>
  );
}
