import { useMutation } from '@tanstack/react-query';
import { changeAccount, type Account } from '../../api/administration';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { FirstPassword } from './FirstPassword';
import { Question } from '../account/Question';
import { usePatchAccounts } from './useAccounts';

/** Resets the account of a locked-out user. */
export function Reset({ account: { login }, onClose }: { account: Account; onClose: () => void }) {
  const patch = usePatchAccounts();
  const reset = useMutation({
    mutationFn: () => changeAccount(login, { change: 'reset' }),
    onSuccess: () => patch.change([login], { has_codes: false }),
  });
  const who = quoted(login);
  if (reset.data?.password) {
    const url = `${location.origin}/join#${login}:${reset.data.password}`;
    return (
      <Dialog title={t('{who} can sign in again', { who })} onClose={onClose}>
        <FirstPassword url={url} password={reset.data.password} onClose={onClose} />
      </Dialog>
    );
  }
  return (
    <Question
      title={t('New first password for {who}?', { who })}
      submit={t('Make a new password')}
      isBusy={reset.isPending}
      error={reset.error}
      onSubmit={() => reset.mutate()}
      onClose={onClose}
    >
      <p>
        {t(
          'The old password ends, and so do codes from an authenticator. They are signed out everywhere, and choose a password of their own when they sign in.',
        )}
      </p>
    </Question>
  );
}
