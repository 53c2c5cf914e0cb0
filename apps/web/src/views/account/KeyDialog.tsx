import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { createAppPassword, createKey, createToken } from '../../api/account';
import type { AppPasswordParameters, Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { keys } from '../../state/keys';
import { Choice, Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ConfirmDialog } from './ConfirmDialog';
import { NewAppPassword, NewKeyDetails, NewTokenDetails } from './NewKeyDetails';

export type KeyKind = 'key' | 'token' | 'password';

const TITLES = { key: t('New S3 key'), token: t('New API token'), password: t('New app password') };

const ROLE_CHOICES: [Role | '', string][] = [
  ['', t('Same as my account')],
  ...(['viewer', 'uploader', 'editor'] as const).map((role): [Role, string] => [role, ROLES[role]]),
];

const REACH_CHOICES = [
  ['files', t('Only my files')],
  ['account', t('My whole account')],
] as const;

const DAY = 24 * 60 * 60 * 1000;
const EXPIRY_CHOICES = [
  ['', t('Never')],
  [String(30 * DAY), t('In 30 days')],
  [String(90 * DAY), t('In 90 days')],
  [String(365 * DAY), t('In a year')],
] as const;

/** Creates an access key, token or app password, and shows it once. */
export function KeyDialog({ kind, onClose }: { kind: KeyKind; onClose: () => void }) {
  const client = useQueryClient();
  const [name, setName] = useState('');
  const [folder, setFolder] = useState('');
  const [role, setRole] = useState<Role | ''>('');
  const [reach, setReach] = useState<'files' | 'account'>('files');
  const [expiry, setExpiry] = useState<(typeof EXPIRY_CHOICES)[number][0]>('');
  const onSuccess = () => client.invalidateQueries({ queryKey: keys.devices });
  const key = useMutation({ mutationFn: createKey, onSuccess });
  const token = useMutation({ mutationFn: createToken, onSuccess });
  const password = useMutation({ mutationFn: createAppPassword, onSuccess });
  const create = { key, token, password }[kind];
  const submit = () => {
    const params: AppPasswordParameters = { name: name.trim() };
    if (role !== '') params.role = role;
    if (expiry !== '') params.valid_ms = Number(expiry);
    if (folder.trim() !== '') params.folder = `/${folder.trim()}`;
    if (reach === 'account') token.mutate({ ...params, opens_account: true });
    else create.mutate(params);
  };
  if (key.data) return <NewKeyDetails created={key.data} onClose={onClose} />;
  if (password.data) return <NewAppPassword password={password.data.token} onClose={onClose} />;
  if (token.data) return <NewTokenDetails token={token.data.token} onClose={onClose} />;
  return (
    <ConfirmDialog
      title={TITLES[kind]}
      submit={t('Create')}
      isBusy={create.isPending}
      error={create.error}
      onSubmit={submit}
      onClose={onClose}
    >
      <Field
        label={t('Name')}
        note={t('Helps you remember what it is for.')}
        value={name}
        onChange={(event) => setName(event.target.value)}
        first="all"
        required
      />
      {kind === 'password' && (
        <Field
          label={t('Only this folder')}
          note={t('For example /Notes. Leave it empty for all your files.')}
          value={folder}
          onChange={(event) => setFolder(event.target.value)}
        />
      )}
      {kind === 'token' && (
        <Choice label={t('What it opens')} value={reach} choices={REACH_CHOICES} onChoose={setReach} />
      )}
      <Choice label={t('Maximum access')} value={role} choices={ROLE_CHOICES} onChoose={setRole} />
      <Choice label={t('Expires')} value={expiry} choices={EXPIRY_CHOICES} onChoose={setExpiry} />
    </ConfirmDialog>
  );
}
