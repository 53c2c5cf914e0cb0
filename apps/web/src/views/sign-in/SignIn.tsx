import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { fetchSignInMethods, providerAddress, signIn } from '../../api/account';
import { Problem } from '../../api/problem';
import { keys } from '../../state/keys';
import { isUserQuery } from '../../state/session';
import { useSite } from '../../state/site';
import { Field } from '../../ui/Field';
import { PasswordField } from '../../ui/PasswordField';
import { t } from '../../words/words';
import { Forgot } from './Forgot';
import { Gate } from './Gate';

interface Props {
  /** The expected login. */
  expected?: string;
  note?: string;
  onSignedIn: (password: string) => void;
}

export function SignIn({ expected = '', note, onSignedIn }: Props) {
  const client = useQueryClient();
  const [login, setLogin] = useState(expected);
  const [password, setPassword] = useState('');
  const [code, setCode] = useState('');
  const [isForgotten, setForgotten] = useState(false);
  const { can_send_mail } = useSite();
  const methods = useQuery({ queryKey: keys.signInMethods, queryFn: fetchSignInMethods, retry: false });
  const signInMutation = useMutation({
    mutationFn: signIn,
    // A cluster that has just started may not be ready yet.
    retry: (count, error) => error instanceof Problem && error.isTransient && count < 3,
    onSuccess: (session) => {
      onSignedIn(password);
      // Drop the previous user's cached data.
      if (session.login !== expected) client.removeQueries({ predicate: isUserQuery });
      client.setQueryData(keys.session, session);
      void client.invalidateQueries({ predicate: isUserQuery });
    },
  });
  // Once the server has asked for a code, every attempt needs one.
  const [isCodeNeeded, setCodeNeeded] = useState(false);
  const isCodeRequested =
    signInMutation.error instanceof Problem && signInMutation.error.code === 'code_needed';
  if (isCodeRequested && !isCodeNeeded) setCodeNeeded(true);
  const submit = () => {
    const credentials = { login: login.trim(), password };
    signInMutation.mutate(isCodeNeeded ? { ...credentials, code: code.trim() } : credentials);
  };
  if (isForgotten) return <Forgot typed={login} onBack={() => setForgotten(false)} />;
  return (
    <Gate
      title={t('Sign in')}
      note={note}
      submit={signInMutation.isPending ? t('Signing in…') : t('Sign in')}
      isBusy={signInMutation.isPending}
      error={isCodeRequested && code === '' ? null : signInMutation.error}
      onSubmit={submit}
      after={
        <>
          {methods.data?.provider && (
            <a
              className="button button-plain"
              href={providerAddress(location.pathname + location.search)}
              // Do not navigate away from a page that is waiting for reauthentication.
              target={expected === '' ? undefined : '_blank'}
            >
              {t('Sign in with your organisation')}
            </a>
          )}
          {can_send_mail ? (
            <button type="button" className="gate-link" onClick={() => setForgotten(true)}>
              {t('Forgot your password?')}
            </button>
          ) : (
            <p className="gate-hint">{t('Forgot your password? An administrator can reset it.')}</p>
          )}
        </>
      }
    >
      <Field
        label={t('Username or email')}
        value={login}
        onChange={(event) => setLogin(event.target.value)}
        autoComplete="username"
        autoCapitalize="none"
        spellCheck={false}
        autoFocus={expected === ''}
        required
      />
      <PasswordField value={password} onChange={setPassword} autoFocus={expected !== ''} />
      {isCodeNeeded && (
        <Field
          label={t('Code')}
          note={t('Enter the six digits from your authenticator app, or a recovery code.')}
          value={code}
          onChange={(event) => setCode(event.target.value)}
          autoComplete="one-time-code"
          autoFocus
          required
        />
      )}
    </Gate>
  );
}
