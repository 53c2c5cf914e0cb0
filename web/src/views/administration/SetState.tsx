import type { Account } from '../../api/administration';
import { notify } from '../../state/notices';
import { quoted } from '../../text/text';
import { counted, t, type Words } from '../../words/words';
import { Question } from '../account/Question';
import { useStep } from './useStep';

export type StateStep = 'disable' | 'enable' | 'delete';

interface Step {
  state: Account['state'];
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
      'Whoever is disabled is signed out everywhere at once and cannot sign in. Their files stay, and so does what they share.',
    ),
    submit: t('Disable'),
    done: 'Disabled {who}.',
  },
  enable: {
    state: 'active',
    title: 'Enable {who}?',
    what: t('They can sign in again, and use what they could use before.'),
    submit: t('Enable'),
    done: 'Enabled {who}.',
  },
  delete: {
    state: 'deleted',
    title: 'Delete {who}?',
    what: t(
      'They are signed out everywhere at once. For 30 days the account can be enabled again, then it is gone for good. Nobody else ever gets its name.',
    ),
    submit: t('Delete'),
    done: 'Deleted {who}. For 30 days that can be undone.',
  },
};

/** Confirms blocking or re-enabling an account. */
export function SetState({
  step,
  accounts,
  onClose,
}: {
  step: StateStep;
  accounts: Account[];
  onClose: () => void;
}) {
  const { state, title, what, submit, done } = STEPS[step];
  const who = whoOf(accounts);
  const change = useStep(accounts, () => {
    notify(t(done, { who }));
    onClose();
  });
  return (
    <Question
      title={t(title, { who })}
      submit={submit}
      isDangerous={step === 'delete'}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate({ step: { change: step }, changed: { state } })}
      onClose={onClose}
    >
      <p>{what}</p>
    </Question>
  );
}

export function whoOf(accounts: readonly Account[]): string {
  const [first] = accounts;
  return accounts.length === 1 && first ? quoted(first.login) : counted(accounts.length, 'account');
}
