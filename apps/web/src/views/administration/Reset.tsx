import { useMutation } from '@tanstack/react-query';
import { BASE } from '../../places/base';
import { changeAccount } from '../../api/administration';
import type { AccountLine } from '../../api/schema';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { FirstPassword } from './FirstPassword';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { usePatchAccounts } from './useAccounts';

/** Resets the account of a locked-out user. */
export function Reset({ account: { login }, onClose }: { account: AccountLine; onClose: () => void }) {
  const patch = usePatchAccounts();
  const reset = useMutation({
    mutationFn: () => changeAccount(login, { change: 'reset' }),
    onSuccess: () => patch.change([login], { has_codes: false }),
  });
  const who = quoted(login);
  if (reset.data?.password) {
    const url = `${location.origin}${BASE}/join#${login}:${reset.data.password}`;
    return (
      <Dialog title={t('{who} can sign in again', { who })} onClose={onClose}>
        <FirstPassword url={url} password={reset.data.password} onClose={onClose} />
      </Dialog>
    );
  }
  return (
    <ConfirmDialog
      title={t('Reset password for {who}?', { who })}
      submit={t('Generate password')}
      isBusy={reset.isPending}
      error={reset.error}
      onSubmit={() => reset.mutate()}
      onClose={onClose}
    >
      <p>
        {t(
          'Their current password and authenticator codes will stop working. They will be signed out everywhere and asked to choose a new password at their next sign-in.',
        )}
      </p>
    </ConfirmDialog>
  );
}
