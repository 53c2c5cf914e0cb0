import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { endCodes } from '../../api/account';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { t } from '../../words/words';
import { ConfirmDialog } from './ConfirmDialog';
import { CodeField } from './CodeField';

export function EndCodes({ onClose }: { onClose: () => void }) {
  const client = useQueryClient();
  const [code, setCode] = useState('');
  const end = useMutation({
    mutationFn: () => endCodes(code.trim()),
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: keys.session });
      notify(t('2FA is off. You only need your password to sign in.'));
      onClose();
    },
  });
  return (
    <ConfirmDialog
      title={t('Turn off 2FA?')}
      submit={t('Turn off 2FA')}
      isDangerous
      isBusy={end.isPending}
      error={end.error}
      onSubmit={() => end.mutate()}
      onClose={onClose}
    >
      <p>{t('Anyone with your password will be able to sign in.')}</p>
      <CodeField
        note={t('Enter a code from your authenticator app, or a recovery code.')}
        value={code}
        onChange={setCode}
        first="all"
      />
    </ConfirmDialog>
  );
}
