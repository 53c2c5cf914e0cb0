import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { BASE } from '../../places/base';
import { changePassword, signIn } from '../../api/account';
import { Problem } from '../../api/problem';
import { goTo } from '../../places/router';
import { keys } from '../../state/keys';
import { PasswordField } from '../../ui/PasswordField';
import { t } from '../../words/words';
import { ClosedGate, Gate } from './Gate';
import { useNameQuestion } from './useNameQuestion';

/** Reads the login and initial password from the URL fragment (after `#`), which is never sent to servers. */
function readInvitation(hash: string): { login: string; initialPassword: string } {
  const at = hash.lastIndexOf(':');
  return { login: hash.slice(1, at), initialPassword: hash.slice(at + 1) };
}

/** The invitation page: the invitee chooses a password and is signed in. */
export function Join() {
  const client = useQueryClient();
  const [{ login, initialPassword }] = useState(() => readInvitation(location.hash));
  const [chosen, setChosen] = useState('');
  const name = useNameQuestion();
  const join = useMutation({
    mutationFn: async () => {
      await signIn({ login, password: initialPassword });
      await changePassword(initialPassword, chosen);
      await name.save();
    },
    onSuccess: async () => {
      client.clear();
      await client.invalidateQueries({ queryKey: keys.session });
      goTo({ view: 'shared' });
    },
  });
  if (login === '' || initialPassword === '') {
    return (
      <ClosedGate title={t('This link is incomplete')}>
        <p>{t('Open the full invitation link, including everything after the #.')}</p>
        <a href={`${BASE}/`}>{t('Sign in with your own password')}</a>
      </ClosedGate>
    );
  }
  const isUsed = join.error instanceof Problem && join.error.code === 'wrong_password';
  return (
    <Gate
      title={t('Welcome')}
      note={t('Choose a password. You will sign in as {login}.', { login })}
      submit={t('Save and continue')}
      isBusy={join.isPending}
      error={isUsed ? null : join.error}
      onSubmit={() => join.mutate()}
      after={
        isUsed && (
          <p role="alert">
            {t('This invitation has already been used.')}{' '}
            <a href={`${BASE}/`}>{t('Sign in with your own password')}</a>
          </p>
        )
      }
    >
      <input type="hidden" name="username" value={login} autoComplete="username" />
      <PasswordField
        label={t('New password')}
        value={chosen}
        onChange={setChosen}
        autoComplete="new-password"
        autoFocus
      />
      {name.field}
    </Gate>
  );
}
