import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import { changePassword } from '../../api/account';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { PasswordField } from '../../ui/PasswordField';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Section } from './Section';

export function Password() {
  const client = useQueryClient();
  const { login } = useSession();
  const [old, setOld] = useState('');
  const [chosen, setChosen] = useState('');
  const change = useMutation({
    mutationFn: () => changePassword(old, chosen),
    onSuccess: () => {
      setOld('');
      setChosen('');
      notify(t('Password changed. You have been signed out everywhere else.'));
      void client.invalidateQueries({ queryKey: keys.devices });
    },
  });
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    change.mutate();
  };
  return (
    <Section
      title={t('Password')}
      note={t('Changing your password signs you out everywhere else and revokes your keys and tokens.')}
    >
      <form onSubmit={send}>
        {/* Tells password managers which account this is. */}
        <input type="hidden" name="username" value={login} autoComplete="username" />
        <PasswordField label={t('Current password')} value={old} onChange={setOld} />
        <PasswordField
          label={t('New password')}
          value={chosen}
          onChange={setChosen}
          autoComplete="new-password"
        />
        <ProblemLine error={change.error} />
        <Button type="submit" disabled={change.isPending}>
          {t('Change password')}
        </Button>
      </form>
    </Section>
  );
}
