import { useState } from 'react';
import type { PersonLine } from '../../api/schema';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { describeAccounts } from './accountText';
import { useStep } from './useStep';

export function Describe({ account, onClose }: { account: PersonLine; onClose: () => void }) {
  const [name, setName] = useState(account.name);
  const [email, setEmail] = useState(account.email);
  const change = useStep([account], onClose);
  const profile = { name: name.trim(), email: email.trim() };
  // An address that an administrator sets counts as confirmed.
  const changed = {
    ...profile,
    ...(profile.email !== account.email && { is_email_confirmed: profile.email !== '' }),
  };
  return (
    <ConfirmDialog
      title={t('Name and email for {who}', { who: describeAccounts([account]) })}
      submit={t('Save')}
      isBusy={change.isPending}
      error={change.error}
      onSubmit={() => change.mutate({ step: { change: 'describe', ...profile }, changed })}
      onClose={onClose}
    >
      <Field label={t('Name')} value={name} onChange={(event) => setName(event.target.value)} first="all" />
      <Field
        label={t('Email')}
        type="email"
        value={email}
        onChange={(event) => setEmail(event.target.value)}
      />
    </ConfirmDialog>
  );
}
