import { useMutation, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { BASE } from '../../places/base';
import { replaceView } from '../../places/router';
import { useEnter } from '../../state/session';
import { useSite } from '../../state/site';
import { Button } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { PasswordField } from '../../ui/PasswordField';
import { Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Forgot } from './Forgot';
import { ClosedGate, Gate } from './Gate';
import { accept, fetchGreeting, type Greeting, type Invitation } from './invitation';
import { isSpent, readSecret } from './secret';
import { useNameQuestion } from './useNameQuestion';

const FOLDER_COUNT_MAX = 4;

/** The invitation page: the invitee chooses a password and is signed in. */
export function Join() {
  const [[login = '', password = '', token = '']] = useState(readSecret);
  if (login !== '' && password !== '') return <Welcome invitation={{ login, password, token }} />;
  return (
    <ClosedGate title={t('This link is incomplete')}>
      <p>{t('Open the full invitation link, including everything after the #.')}</p>
      <a href={`${BASE}/`}>{t('Sign in with your own password')}</a>
    </ClosedGate>
  );
}

function Welcome({ invitation }: { invitation: Invitation }) {
  const { login } = invitation;
  const enter = useEnter();
  const [chosen, setChosen] = useState('');
  const [isAskingAgain, setAskingAgain] = useState(false);
  const { can_send_mail } = useSite();
  const name = useNameQuestion();
  const greeting = useQuery({
    queryKey: ['greeting', login],
    // The form works without it.
    queryFn: () => fetchGreeting(invitation).catch((): Greeting => ({})),
    staleTime: 'static',
  });
  const join = useMutation({
    mutationFn: async () => {
      await accept(invitation, chosen);
      await name.save();
      await enter({ view: 'shared' });
    },
  });
  if (greeting.data === undefined) return <Loading />;
  const { isUsed, otherLogin, inviter, hasName, folders = [] } = greeting.data;
  if (isAskingAgain) return <Forgot typed={login} onBack={() => replaceView({ view: 'shared' })} />;
  if (isUsed || isSpent(join.error)) {
    return (
      <ClosedGate title={t('This link no longer works')}>
        <p role="alert">{t('This invitation has already been used or has expired.')}</p>
        {can_send_mail && <Button onClick={() => setAskingAgain(true)}>{t('Get a new link')}</Button>}
        <a href={`${BASE}/`}>{t('Sign in with your own password')}</a>
      </ClosedGate>
    );
  }
  return (
    <Gate
      title={inviter ? t('{who} invited you', { who: inviter }) : t('Welcome')}
      note={t('Choose a password. You will sign in as {login}.', { login })}
      submit={t('Save and continue')}
      isBusy={join.isPending}
      error={join.error}
      onSubmit={() => join.mutate()}
    >
      {otherLogin && (
        <p>
          {t('You are signed in as {login}. Continuing switches to the new account.', { login: otherLogin })}
        </p>
      )}
      {folders.length > 0 && (
        <ul className="gate-folders" aria-label={t('Waiting for you')}>
          {folders.slice(0, FOLDER_COUNT_MAX).map(({ ns, name }) => (
            <li key={ns}>
              <EntryIcon kind="dir" shared />
              <Name>{name}</Name>
            </li>
          ))}
          {folders.length > FOLDER_COUNT_MAX && (
            <li>{t('and {count} more', { count: folders.length - FOLDER_COUNT_MAX })}</li>
          )}
        </ul>
      )}
      <input type="hidden" name="username" value={login} autoComplete="username" />
      <PasswordField
        label={t('New password')}
        value={chosen}
        onChange={setChosen}
        autoComplete="new-password"
        autoFocus
      />
      {!hasName && name.field}
    </Gate>
  );
}
