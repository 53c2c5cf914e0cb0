import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { createServiceKey } from '../../../api/organisation';
import { Choice, Field } from '../../../ui/Field';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { Copyable } from '../../account/Copyable';
import { NewTokenDetails, SecretDialog } from '../../account/NewKeyDetails';
import { useRefreshAccounts } from '../useAccounts';

const KINDS = [
  ['key', t('S3 key')],
  ['token', t('Token for the API and WebDAV')],
] as const;

/** Creates a service account's credential, and shows it once. */
export function NewServiceKey({ login, onClose }: { login: string; onClose: () => void }) {
  const refresh = useRefreshAccounts();
  const [name, setName] = useState('');
  const [kind, setKind] = useState<(typeof KINDS)[number][0]>('key');
  const create = useMutation({
    mutationFn: () => createServiceKey(login, { name: name.trim(), is_token: kind === 'token' }),
    onSuccess: () => void refresh(),
    gcTime: 0,
  });
  if (create.data !== undefined) {
    const { access_key, secret } = create.data;
    if (access_key === null) return <NewTokenDetails token={secret} onClose={onClose} />;
    return (
      <SecretDialog title={t('Your new key')} onClose={onClose}>
        <Copyable label={t('Access key')} text={access_key} />
        <Copyable label={t('Secret key')} text={secret} />
      </SecretDialog>
    );
  }
  return (
    <ConfirmDialog
      title={t('New key or token')}
      submit={t('Create')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={() => create.mutate()}
      onClose={onClose}
    >
      <Field
        label={t('Name')}
        value={name}
        onChange={({ target }) => setName(target.value)}
        first="all"
        required
      />
      <Choice label={t('Kind')} value={kind} choices={KINDS} onChoose={setKind} />
    </ConfirmDialog>
  );
}
