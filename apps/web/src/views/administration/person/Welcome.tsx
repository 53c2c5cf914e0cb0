import { notify } from '../../../state/notices';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import type { AccountDialogProps } from '../AccountDialog';
import { useAction } from './useAction';

/** Mails somebody how to sign in. */
export function Welcome({ account: { login, email }, onClose }: AccountDialogProps) {
  const welcome = useAction(login, () => {
    notify(t('The mail server has accepted the email to {email}.', { email }));
    onClose();
  });
  return (
    <ConfirmDialog
      title={t('Send a welcome email')}
      submit={t('Send email')}
      isBusy={welcome.isPending}
      error={welcome.error}
      onSubmit={() => welcome.mutate({ action: 'welcome' })}
      onClose={onClose}
    >
      <p>
        {t('{email} is told how to sign in, with a link for choosing a password if they need one.', {
          email,
        })}
      </p>
    </ConfirmDialog>
  );
}
