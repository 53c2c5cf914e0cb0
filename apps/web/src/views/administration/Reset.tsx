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

interface Props {
  account: PersonLine;
  onClose: () => void;
}

interface Wording {
  title: string;
  text: string;
  submit: string;
}

/** For a forgotten password. */
export function Reset(props: Props) {
  const wording = {
    title: t('Reset password for {who}?', { who: describeAccounts([props.account]) }),
    text: t(
      'Their current password will stop working, and they will be asked to choose a new one. Nothing else changes.',
    ),
    submit: t('Generate password'),
  };
  return <Recovery {...props} change="reset" wording={wording} />;
}

/** For a lost authenticator. */
export function ResetCodes(props: Props) {
  const wording = {
    title: t('Turn off two-factor authentication for {who}?', { who: describeAccounts([props.account]) }),
    text: t('Their password alone will sign them in, until they set up a new authenticator.'),
    submit: t('Turn off two-factor authentication'),
  };
  return <Recovery {...props} change="reset_codes" wording={wording} />;
}

/** For a break-in. */
export function Secure(props: Props) {
  const wording = {
    title: t('Secure the account of {who}?', { who: describeAccounts([props.account]) }),
    text: t(
      'Their current password and authenticator codes will stop working. They will be signed out everywhere and asked to choose a new password at their next sign-in. If they have ever signed in, their links and shared files end.',
    ),
    submit: t('Secure after a break-in'),
  };
  return <Recovery {...props} change="secure" wording={wording} />;
}

function Recovery({
  account,
  onClose,
  change,
  wording,
}: Props & { change: 'reset' | 'reset_codes' | 'secure'; wording: Wording }) {
  const { login } = account;
  const patch = usePatchAccount();
  const recovery = useMutation({
    mutationFn: () => changeAccount(login, { change }),
    onSuccess: ({ password }) => {
      if (change === 'reset_codes' || (change === 'secure' && password)) patch(login, { has_codes: false });
      if (change === 'reset_codes') onClose();
    },
  });
  if (recovery.data?.password) {
    const url = `${location.origin}${BASE}/join#${login}:${recovery.data.password}`;
    return (
      <Dialog title={t('{who} can sign in again', { who: describeAccounts([account]) })} onClose={onClose}>
        <FirstPassword url={url} password={recovery.data.password} onClose={onClose} />
      </Dialog>
    );
  }
  if (recovery.isSuccess && change === 'secure') {
    return (
      <Dialog title={wording.title} onClose={onClose}>
        <p>
          {t(
            'They are signed out, but their password comes from LDAP or the identity provider and still works. Change it there.',
          )}
        </p>
      </Dialog>
    );
  }
  return (
    <ConfirmDialog
      title={wording.title}
      submit={wording.submit}
      isDangerous={change !== 'reset'}
      isBusy={recovery.isPending}
      error={recovery.error}
      onSubmit={() => recovery.mutate()}
      onClose={onClose}
    >
      <p>{wording.text}</p>
    </ConfirmDialog>
  );
}
