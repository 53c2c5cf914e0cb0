import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { changeMembers } from '../../api/administration';
import { keys } from '../../state/keys';
import { quoted } from '../../text/text';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';

interface Props {
  group: string;
  label: string;
  onClose: () => void;
}

/** Changes what people call a group. Its shares and rules stay. */
export function RenameGroup({ group, label, onClose }: Props) {
  const client = useQueryClient();
  const [typed, setTyped] = useState(label);
  const rename = useMutation({
    mutationFn: () => changeMembers(group, { label: typed.trim() }),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.groups }).then(onClose),
  });
  return (
    <ConfirmDialog
      title={t('Rename the group {name}', { name: quoted(label) })}
      submit={t('Rename')}
      isBusy={rename.isPending}
      error={rename.error}
      onSubmit={() => rename.mutate()}
      onClose={onClose}
    >
      <Field
        label={t('Name')}
        value={typed}
        onChange={({ target }) => setTyped(target.value)}
        first="all"
        required
      />
    </ConfirmDialog>
  );
}
