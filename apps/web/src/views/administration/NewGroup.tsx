import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { createGroup, fetchGroups } from '../../api/administration';
import { keys } from '../../state/keys';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';

interface Props {
  onClose: () => void;
  onCreated: (name: string) => void;
}

export function NewGroup({ onClose, onCreated }: Props) {
  const client = useQueryClient();
  const [name, setName] = useState('');
  const create = useMutation({
    mutationFn: () => createGroup(name.trim()),
    onSuccess: async () => {
      void client.invalidateQueries({ queryKey: keys.groups });
      // The server chooses its permanent name.
      const groups = await fetchGroups().catch(() => []);
      const created = groups.find(({ label }) => label.toLowerCase() === name.trim().toLowerCase());
      onClose();
      if (created) onCreated(created.name);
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
      <Field
        label={t('Name')}
        value={name}
        onChange={({ target }) => setName(target.value)}
        first="all"
        required
      />
    </ConfirmDialog>
  );
}
