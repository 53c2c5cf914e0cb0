import { useState } from 'react';
import type { PersonLine } from '../../api/schema';
import { notify } from '../../state/notices';
import { t } from '../../words/words';
import { bytesOf, gigabytesOf, QuotaField } from './QuotaField';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { describeAccounts } from './accountText';
import { useStep } from './useStep';

/** Sets the quota of one or more accounts. */
export function Quota({ accounts, onClose }: { accounts: PersonLine[]; onClose: () => void }) {
  const [gigabytes, setGigabytes] = useState(gigabytesOf(accounts[0]?.quota));
  const change = useStep(accounts, () => {
    notify(t('Storage limit updated.'));
    onClose();
  });
  const limit = bytesOf(gigabytes);
  return (
    <ConfirmDialog
      title={t('Storage limit for {who}', { who: describeAccounts(accounts) })}
      submit={t('Save')}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate({ step: { change: 'quota', limit }, changed: { quota: limit } })}
      onClose={onClose}
    >
      <QuotaField value={gigabytes} onChange={setGigabytes} first="all" />
    </ConfirmDialog>
  );
}
