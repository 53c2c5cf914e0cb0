import type { AccountLine } from '../../api/schema';
import { notify } from '../../state/notices';
import { quoted } from '../../text/text';
import { counted, t, type Words } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { useStep } from './useStep';

export type StateStep = 'disable' | 'enable' | 'delete';

interface Step {
  state: AccountLine['state'];
  title: Words;
  what: string;
  submit: string;
  done: Words;
}

const STEPS: Record<StateStep, Step> = {
  disable: {
    state: 'disabled',
    title: 'Disable {who}?',
    what: t(
      'They will be signed out everywhere immediately and cannot sign back in. Their files and shares are kept.',
    ),
    submit: t('Disable'),
    done: 'Disabled {who}.',
  },
  enable: {
    state: 'active',
    title: 'Enable {who}?',
    what: t('They will be able to sign in again with the same access as before.'),
    submit: t('Enable'),
    done: 'Enabled {who}.',
  },
  delete: {
    state: 'deleted',
    title: 'Delete {who}?',
    what: t(
      'They will be signed out everywhere immediately. You can re-enable the account for 30 days, after which it is permanently deleted. The username cannot be reused.',
    ),
    submit: t('Delete'),
    done: 'Deleted {who}. You can undo this within 30 days.',
  },
};

/** Confirms blocking or re-enabling an account. */
export function SetState({
  step,
  accounts,
  onClose,
}: {
  step: StateStep;
  accounts: AccountLine[];
  onClose: () => void;
}) {
  const { state, title, what, submit, done } = STEPS[step];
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
      onSubmit={() => change.mutate({ step: { change: step }, changed: { state } })}
      onClose={onClose}
    >
      <p>{what}</p>
    </ConfirmDialog>
  );
}

export function describeAccounts(accounts: readonly AccountLine[]): string {
  const [first] = accounts;
  return accounts.length === 1 && first ? quoted(first.login) : counted(accounts.length, 'account');
}
