import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { createTeam } from '../../../api/organisation';
import type { Belonging, Role, TeamMember } from '../../../api/schema';
import { goTo } from '../../../places/router';
import { quoted } from '../../../text/text';
import { Field } from '../../../ui/Field';
import { t } from '../../../words/words';
import { ConfirmDialog } from '../../account/ConfirmDialog';
import { RecipientField } from '../../sharing/RecipientField';
import { NOBODY, takeList, type Picking } from '../../sharing/recipients';
import { viewOfAccounts } from '../accountViews';
import { bytesOf, QuotaField } from '../QuotaField';
import { useRefreshAccounts } from '../useAccounts';

interface Props {
  /** A person's shared folder that becomes the team's. */
  from?: Belonging;
  onClose: () => void;
}

export function NewTeam({ from, onClose }: Props) {
  const refresh = useRefreshAccounts();
  const [name, setName] = useState(from?.name ?? '');
  const [editors, setEditors] = useState(NOBODY);
  const [managers, setManagers] = useState(NOBODY);
  const [gigabytes, setGigabytes] = useState('');
  const create = useMutation({
    mutationFn: () => {
      // Whoever is named twice is a manager.
      const roles = new Map([...withRole(editors, 'editor'), ...withRole(managers, 'manager')]);
      const members = [...roles].map(([who, role]): TeamMember => ({ who, role }));
      return createTeam({ name: name.trim(), quota: bytesOf(gigabytes), members, from: from?.ns });
    },
    onSuccess: ({ login }) => goTo(viewOfAccounts('team', login)),
    onSettled: () => void refresh(),
  });
  const isTyping = (editors.text + managers.text).trim() !== '';
  const submit = () => {
    setEditors(takeList);
    setManagers(takeList);
    if (!isTyping) create.mutate();
  };
  return (
    <ConfirmDialog
      title={from ? t('Make {name} a team folder', { name: quoted(from.name) }) : t('New team folder')}
      submit={isTyping ? t('Choose') : t('Create team folder')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={submit}
      onClose={onClose}
    >
      {from ? (
        <p>
          {t(
            'The organisation becomes its owner. Its members stay, and its former owner manages it unless they are disabled.',
          )}
        </p>
      ) : (
        <Field
          label={t('Name')}
          value={name}
          onChange={({ target }) => setName(target.value)}
          first="all"
          required
        />
      )}
      <RecipientField label={t('Members, who can edit')} value={editors} onChange={setEditors} />
      <RecipientField label={t('Managers, who can also share')} value={managers} onChange={setManagers} />
      <QuotaField value={gigabytes} onChange={setGigabytes} />
    </ConfirmDialog>
  );
}

function withRole({ chosen }: Picking, role: Role): [string, Role][] {
  return chosen.map(({ who }) => [who, role]);
}
