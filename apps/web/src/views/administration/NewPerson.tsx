import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { createAccount } from '../../api/administration';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { FirstPassword } from './FirstPassword';
import { ConfirmDialog } from '../account/ConfirmDialog';
import { NameField } from './NameField';
import { bytesOf, QuotaField } from './QuotaField';
import { useRefreshAccounts } from './useAccounts';

/** Creates an account and shows its initial credentials. */
export function NewPerson({ onClose }: { onClose: () => void }) {
  const refresh = useRefreshAccounts();
  const [login, setLogin] = useState('');
  const [name, setName] = useState('');
  const [email, setEmail] = useState('');
  const [gigabytes, setGigabytes] = useState('');
  const create = useMutation({
    mutationFn: () =>
      createAccount({
        login: login.trim(),
        name: name.trim(),
        email: email.trim(),
        quota: bytesOf(gigabytes),
      }),
    onSuccess: () => void refresh(),
  });
  if (create.data !== undefined) {
    const { login, password, url, alike } = create.data;
    return (
      <Dialog title={t('Account created for {who}', { who: quoted(login) })} onClose={onClose}>
        {alike.length > 0 && (
          <p className="alike">
            {t('Easily confused with: {names}', { names: alike.map(quoted).join(', ') })}
          </p>
        )}
        <FirstPassword url={url} password={password ?? ''} onClose={onClose} />
      </Dialog>
    );
  }
  return (
    <ConfirmDialog
      title={t('New user')}
      submit={t('Create account')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={() => create.mutate()}
      onClose={onClose}
    >
      <NameField label={t('Username')} value={login} onChange={setLogin} />
      <Field label={t('Full name')} value={name} onChange={(event) => setName(event.target.value)} />
      <Field
        label={t('Email')}
        type="email"
        value={email}
        onChange={(event) => setEmail(event.target.value)}
      />
      <QuotaField value={gigabytes} onChange={setGigabytes} />
    </ConfirmDialog>
  );
}
