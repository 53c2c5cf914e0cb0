import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import { changeProfile } from '../../api/account';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Section } from './Section';

export function Profile() {
  const client = useQueryClient();
  const session = useSession();
  const [name, setName] = useState(session.name);
  const [email, setEmail] = useState(session.email);
  const profile = { name: name.trim(), email: email.trim() };
  const isChanged = profile.name !== session.name || profile.email !== session.email;
  const change = useMutation({
    mutationFn: () => changeProfile(profile),
    onSuccess: async () => {
      await client.invalidateQueries({ queryKey: keys.session });
      notify(t('Profile saved.'));
    },
  });
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    change.mutate();
  };
  return (
    <Section
      title={t('Profile')}
      note={t('Your username is {login}. It cannot be changed.', { login: session.login })}
    >
      <form onSubmit={send}>
        <Field
          label={t('Full name')}
          value={name}
          onChange={(event) => setName(event.target.value)}
          autoComplete="name"
        />
        <Field
          label={t('Email')}
          type="email"
          value={email}
          onChange={(event) => setEmail(event.target.value)}
          autoComplete="email"
        />
        <ProblemLine error={change.error} />
        <Button type="submit" disabled={change.isPending || !isChanged}>
          {t('Save')}
        </Button>
      </form>
    </Section>
  );
}
