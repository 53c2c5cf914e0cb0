import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { resetPassword, signIn } from '../../api/account';
import { BASE } from '../../places/base';
import { HOME } from '../../places/place';
import { replaceView } from '../../places/router';
import { useEnter } from '../../state/session';
import { Button } from '../../ui/Button';
import { PasswordField } from '../../ui/PasswordField';
import { t } from '../../words/words';
import { Forgot } from './Forgot';
import { ClosedGate, Gate } from './Gate';
import { isSpent, readSecret } from './secret';
import { SignIn } from './SignIn';

const FILES = { view: 'folder', place: HOME } as const;

/** The page that the email about a forgotten password leads to. */
export function Reset() {
  const enter = useEnter();
  const [[login = '', token = '']] = useState(readSecret);
  const [chosen, setChosen] = useState('');
  const [isAskingAgain, setAskingAgain] = useState(false);
  const reset = useMutation({
    mutationFn: async () => {
      await resetPassword(login, token, chosen);
      // If this fails, as it does when a code is needed, the sign-in form takes over.
      const session = await signIn({ login, password: chosen }).catch(() => undefined);
      if (session !== undefined) await enter(FILES);
    },
  });
  if (login === '' || token === '') {
    return (
      <ClosedGate title={t('This link is incomplete')}>
        <p>{t('Open the full link from the email, including everything after the #.')}</p>
        <a href={`${BASE}/`}>{t('Back to sign-in')}</a>
      </ClosedGate>
    );
  }
  if (isAskingAgain) return <Forgot typed={login} onBack={() => replaceView(FILES)} />;
  if (reset.isSuccess) {
    const note = t('Your password has been changed.');
    return <SignIn expected={login} note={note} onSignedIn={() => replaceView(FILES)} />;
  }
  if (isSpent(reset.error)) {
    return (
      <ClosedGate title={t('This link no longer works')}>
        <p role="alert">{t('It has been used or has expired. You can ask for a new one.')}</p>
        <Button variant="main" onClick={() => setAskingAgain(true)} autoFocus>
          {t('Get a new link')}
        </Button>
      </ClosedGate>
    );
  }
  return (
    <Gate
      title={t('Choose your password')}
      note={t(
        'This changes the password of {login}. If somebody else has got in, change it again under Account, which signs out all other devices.',
        { login },
      )}
      submit={t('Save and continue')}
      isBusy={reset.isPending}
      error={reset.error}
      onSubmit={() => reset.mutate()}
    >
      <input type="hidden" name="username" value={login} autoComplete="username" />
      <PasswordField
        label={t('New password')}
        value={chosen}
        onChange={setChosen}
        autoComplete="new-password"
        autoFocus
      />
    </Gate>
  );
}
