import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { createGroup } from '../../api/administration';
import { keys } from '../../state/keys';
import { t } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { NameField } from './NameField';

interface Props {
  onClose: () => void;
  onCreated: (name: string) => void;
}

export function NewGroup({ onClose, onCreated }: Props) {
  const client = useQueryClient();
  const [name, setName] = useState('');
  const create = useMutation({
    mutationFn: () => createGroup(name.trim()),
    onSuccess: () => {
      void client.invalidateQueries({ queryKey: keys.groups });
      onClose();
      // Normalize it as the server does.
      onCreated(name.trim().toLowerCase());
    },
  });
  return (
    <ConfirmDialog
      title={t('New group')}
      submit={t('Create group')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={() => create.mutate()}
      onClose={onClose}
    >
      <NameField label={t('Name')} value={name} onChange={setName} />
    </ConfirmDialog>
  );
}
