import { useState } from 'react';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { ReasonField } from './ReasonField';
import { useAction } from './useAction';

export function PlaceHold({ account, onClose }: AccountDialogProps) {
  const [reason, setReason] = useState('');
  const hold = useAction(account.login, onClose);
  return (
    <ConfirmDialog
      title={t('Legal hold on {who}', { who: describeAccounts([account]) })}
      submit={t('Place the hold')}
      isBusy={hold.isPending}
      error={hold.error}
      onSubmit={() => hold.mutate({ action: 'hold', reason: reason.trim() })}
      onClose={onClose}
    >
      <p>{t('Until the hold is lifted, nothing that this account owns can be deleted forever.')}</p>
      <ReasonField value={reason} onChange={setReason} />
    </ConfirmDialog>
  );
}
