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
import { usePatchAccounts } from './useAccounts';

/** Creates an account and shows its initial credentials. */
export function NewPerson({ onClose }: { onClose: () => void }) {
  const patch = usePatchAccounts();
  const [login, setLogin] = useState('');
  const [name, setName] = useState('');
  const [email, setEmail] = useState('');
  const [gigabytes, setGigabytes] = useState('');
  const create = useMutation({
    mutationFn: async () => {
      const params = { name: name.trim(), email: email.trim(), quota: bytesOf(gigabytes) };
      const created = await createAccount({ login: login.trim(), ...params });
      const account = { login: created.login, ...params, created: Date.now(), has_codes: false };
      const standing = { invited_by: null, is_guest: false, is_email_confirmed: params.email !== '' };
      patch.add({ ...account, ...standing, state: 'active', signed_in: null, used: 0 });
      return created;
    },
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
      <Field
        label={t('Full name')}
        value={name}
        onChange={(event) => setName(event.target.value)}
        autoComplete="off"
      />
      <Field
        label={t('Email')}
        type="email"
        value={email}
        onChange={(event) => setEmail(event.target.value)}
        autoComplete="off"
      />
      <QuotaField value={gigabytes} onChange={setGigabytes} />
    </ConfirmDialog>
  );
}
