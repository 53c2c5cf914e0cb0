import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { createService } from '../../../api/organisation';
import { goTo } from '../../../places/router';
import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { viewOfAccounts } from '../accountViews';
import { NameField } from '../NameField';
import { bytesOf, QuotaField } from '../QuotaField';

export function NewService({ onClose }: { onClose: () => void }) {
  const [typed, setTyped] = useState('');
  const [name, setName] = useState('');
  const [gigabytes, setGigabytes] = useState('');
  const login = typed.trim().toLowerCase();
  const create = useMutation({
    mutationFn: () => createService({ login, name: name.trim() || login, quota: bytesOf(gigabytes) }),
    onSuccess: () => goTo(viewOfAccounts('service', login)),
  });
  return (
    <ConfirmDialog
      title={t('New service account')}
      submit={t('Create account')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={() => create.mutate()}
      onClose={onClose}
    >
      <NameField label={t('Username')} value={typed} onChange={setTyped} />
      <Field label={t('Application')} value={name} onChange={({ target }) => setName(target.value)} />
      <QuotaField value={gigabytes} onChange={setGigabytes} />
    </ConfirmDialog>
  );
}
