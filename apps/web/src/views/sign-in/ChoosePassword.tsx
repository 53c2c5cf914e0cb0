import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { changePassword } from '../../api/account';
import { keys } from '../../state/keys';
import { PasswordField } from '../../ui/PasswordField';
import { t } from '../../words/words';
import { Gate } from './Gate';
import { useNameQuestion } from './useNameQuestion';

/** Replaces the initial password after the first sign-in. */
export function ChoosePassword({ old, hasName }: { old: string; hasName: boolean }) {
  const client = useQueryClient();
  const [initialPassword, setInitialPassword] = useState(old);
  const [chosen, setChosen] = useState('');
  const name = useNameQuestion();
  const change = useMutation({
    mutationFn: async () => {
      await changePassword(initialPassword, chosen);
      await name.save();
    },
    onSuccess: () => client.invalidateQueries({ queryKey: keys.session }),
  });
  return (
    <Gate
      title={t('Choose your password')}
      note={t('The password you signed in with was temporary.')}
      submit={t('Save and continue')}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate()}
    >
      {old === '' && (
        <PasswordField
          label={t('Temporary password')}
          value={initialPassword}
          onChange={setInitialPassword}
        />
      )}
      <PasswordField
        label={t('New password')}
        value={chosen}
        onChange={setChosen}
        autoComplete="new-password"
        autoFocus
      />
      {!hasName && name.field}
    </Gate>
  );
}
