import { useMutation, useQueryClient } from '@tanstack/react-query';
import { useState, type SubmitEvent } from 'react';
import { changeProfile, sendConfirmation } from '../../api/account';
import { toProblem } from '../../api/problem';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { useSite } from '../../state/site';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Section } from './Section';

export function Profile() {
  const client = useQueryClient();
  const session = useSession();
  const { can_send_mail } = useSite();
  const [name, setName] = useState(session.name);
  const [email, setEmail] = useState(session.email);
  const profile = { name: name.trim(), email: email.trim() };
  const isChanged = profile.name !== session.name || profile.email !== session.email;
  const confirmation = useMutation({ mutationFn: sendConfirmation });
  const change = useMutation({
    mutationFn: () => changeProfile(profile),
    onMutate: () => ({ isNewAddress: profile.email !== session.email }),
    onSuccess: async (_result, _variables, { isNewAddress }) => {
      if (isNewAddress) confirmation.reset();
      await client.invalidateQueries({ queryKey: keys.session });
      notify(t('Profile saved.'));
      if (isNewAddress && profile.email !== '' && can_send_mail) confirmation.mutate();
    },
  });
  const hasAddress = session.email !== '' && profile.email === session.email;
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    change.mutate();
  };
  return (
    <Section
      title={t('Profile')}
      note={t('You can always sign in as {login}, also if an administrator gives you another username.', {
        login: session.login,
      })}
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
          note={hasAddress && describeAddress(session.is_email_confirmed, can_send_mail)}
        />
        {hasAddress && !session.is_email_confirmed && can_send_mail && (
          <>
            <Button disabled={confirmation.isPending} onClick={() => confirmation.mutate()}>
              {t('Send a confirmation link')}
            </Button>
            <p role="status" hidden={!confirmation.isSuccess}>
              {confirmation.isSuccess &&
                t('A link was sent to {email}. Open it to confirm the address.', { email: session.email })}
            </p>
            <ProblemLine error={confirmation.error && describeFailure(confirmation.error)} />
          </>
        )}
        <ProblemLine error={change.error} />
        <Button type="submit" disabled={change.isPending || !isChanged}>
          {t('Save')}
        </Button>
      </form>
    </Section>
  );
}

function describeFailure(error: Error): Error | string {
  if (toProblem(error).code !== 'unavailable') return error;
  return t('The email could not be sent. Check the address, or ask an administrator.');
}

function describeAddress(isConfirmed: boolean, canSendMail: boolean): string {
  if (isConfirmed) return t('Confirmed. Others can find you by this address.');
  return canSendMail
    ? t('Not confirmed yet. Until it is, nobody finds you by it, and it cannot reset your password.')
    : t('Not confirmed yet. Ask an administrator to confirm it, so that others can find you by it.');
}
