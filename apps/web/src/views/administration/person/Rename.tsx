import { useState } from 'react';
import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { useAction } from './useAction';

/** Changes the name that somebody signs in with. */
export function Rename({ account, onClose }: AccountDialogProps) {
  const [name, setName] = useState(account.user_name);
  const rename = useAction(account.login, onClose);
  return (
    <ConfirmDialog
      title={t('Change the username of {who}', { who: describeAccounts([account]) })}
      submit={t('Save')}
      isBusy={rename.isPending}
      error={rename.error}
      onSubmit={() => rename.mutate({ action: 'rename', user_name: name.trim() })}
      onClose={onClose}
    >
      <Field
        label={t('Username')}
        note={t('They sign in with it. Their files, shares and devices stay as they are.')}
        value={name}
        onChange={({ target }) => setName(target.value)}
        first="all"
        autoCapitalize="none"
        spellCheck={false}
        required
      />
    </ConfirmDialog>
  );
}
