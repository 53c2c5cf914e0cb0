import { useMutation } from '@tanstack/react-query';
import { BASE } from '../../places/base';
import { changeAccount } from '../../api/administration';
import type { PersonLine } from '../../api/schema';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { describeAccounts } from './accountText';
import { FirstPassword } from './FirstPassword';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { usePatchAccount } from './useAccounts';

/** Resets the account of a locked-out user. */
export function Reset({ account, onClose }: { account: PersonLine; onClose: () => void }) {
  const { login } = account;
  const patch = usePatchAccount();
  const reset = useMutation({
    mutationFn: () => changeAccount(login, { change: 'reset' }),
    onSuccess: () => patch(login, { has_codes: false }),
  });
  const who = describeAccounts([account]);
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
          'Their current password and authenticator codes will stop working. They will be signed out everywhere and asked to choose a new password at their next sign-in. If they have ever signed in, their links and shared files end.',
        )}
      </p>
    </ConfirmDialog>
  );
}
