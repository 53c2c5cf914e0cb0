import type { PersonLine } from '../../api/schema';
import { notify } from '../../state/notices';
import { t, type Words } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { describeAccounts } from './accountText';
import { useStep } from './useStep';

export type StateStep = 'confirm' | 'promote' | 'disable' | 'enable' | 'delete';

interface Step {
  changed: Partial<PersonLine>;
  title: Words;
  what: string;
  submit: string;
  done: Words;
}

const STEPS: Record<StateStep, Step> = {
  confirm: {
    changed: { is_pending: false, is_email_confirmed: true },
    title: 'Confirm {who}?',
    what: t(
      'Whatever is shared with their address will go to this account. Confirm only if you know that the owner of the address uses it: whoever sent an invitation could have accepted it too.',
    ),
    submit: t('Confirm'),
    done: 'Confirmed {who}.',
  },
  promote: {
    changed: { is_guest: false },
    title: 'Make {who} a member?',
    what: t('Members have storage of their own, and can share, make links and invite others.'),
    submit: t('Make a member'),
    done: 'Made {who} a member.',
  },
  disable: {
    changed: { state: 'disabled' },
    title: 'Disable {who}?',
    what: t(
      'They will be signed out everywhere immediately and cannot sign back in. Their links and file requests stop working. Their files stay, and you can hand them over later.',
    ),
    submit: t('Disable'),
    done: 'Disabled {who}.',
  },
  enable: {
    changed: { state: 'active' },
    title: 'Enable {who}?',
    what: t('They will be able to sign in again with the same access as before.'),
    submit: t('Enable'),
    done: 'Enabled {who}.',
  },
  delete: {
    changed: { state: 'deleted' },
    title: 'Delete {who}?',
    what: t(
      'They will be signed out everywhere immediately, and their links and shared files end for good. You can re-enable the account for 30 days, after which it is permanently deleted. The username cannot be reused.',
    ),
    submit: t('Delete'),
    done: 'Deleted {who}. You can undo this within 30 days.',
  },
};

/** Asks before changing the state of accounts. */
export function SetState({
  step,
  accounts,
  onClose,
}: {
  step: StateStep;
  accounts: PersonLine[];
  onClose: () => void;
}) {
  const { changed, title, what, submit, done } = STEPS[step];
  const who = describeAccounts(accounts);
  const change = useStep(accounts, () => {
    notify(t(done, { who }));
    onClose();
  });
  return (
    <ConfirmDialog
      title={t(title, { who })}
      submit={submit}
      isDangerous={step === 'delete'}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate({ step: { change: step }, changed })}
      onClose={onClose}
    >
      <p>{what}</p>
    </ConfirmDialog>
  );
}
