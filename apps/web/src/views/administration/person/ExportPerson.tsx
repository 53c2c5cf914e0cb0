import { useState } from 'react';
import { act } from '../../../state/act';
import { downloadExport } from '../../../state/downloads';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { describeAccounts } from '../accountText';
import { ReasonField } from './ReasonField';
import { useAction } from './useAction';

/** Opens an account's files to the administrator, and downloads them. */
export function ExportPerson({ account, onClose }: AccountDialogProps) {
  const [reason, setReason] = useState('');
  const open = useAction(account.login, () => {
    onClose();
    act(() => downloadExport(account.login));
  });
  return (
    <ConfirmDialog
      title={t('Export the data of {who}', { who: describeAccounts([account]) })}
      submit={t('Download')}
      isBusy={open.isPending}
      error={open.error}
      onSubmit={() => open.mutate({ action: 'open_files', reason: reason.trim() })}
      onClose={onClose}
    >
      <p>
        {t(
          'You get a ZIP archive with their account data, files, older versions, trash and comments. For this, you may read their files for one hour.',
        )}
      </p>
      <ReasonField value={reason} onChange={setReason} />
    </ConfirmDialog>
  );
}
