import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { renameTeam } from '../../../api/organisation';
import { quoted } from '../../../text/text';
import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { useRefreshAccounts } from '../useAccounts';

/** Changes what a team folder is called, also in its members' files. */
export function RenameTeam({ account, onClose }: AccountDialogProps) {
  const refresh = useRefreshAccounts();
  const [name, setName] = useState(account.name);
  const rename = useMutation({
    mutationFn: () => renameTeam(account.login, name.trim()),
    onSuccess: onClose,
    onSettled: () => void refresh(),
  });
  return (
    <ConfirmDialog
      title={t('Rename the team folder {name}', { name: quoted(account.name) })}
      submit={t('Rename')}
      isBusy={rename.isPending}
      error={rename.error}
      onSubmit={() => rename.mutate()}
      onClose={onClose}
    >
      <Field
        label={t('Name')}
        note={t('Members who have renamed the folder themselves keep their name for it.')}
        value={name}
        onChange={({ target }) => setName(target.value)}
        first="all"
        required
      />
    </ConfirmDialog>
  );
}
