import { useMutation } from '@tanstack/react-query';
import { useState } from 'react';
import { requestReset } from '../../api/account';
import { quoted } from '../../text/text';
import { Field } from '../../ui/Field';
import { t } from '../../words/words';
import { ClosedGate, Gate } from './Gate';

/** Asks for an email with a link to choose a new password. */
export function Forgot({ typed, onBack }: { typed: string; onBack: () => void }) {
  const [login, setLogin] = useState(typed);
  const request = useMutation({ mutationFn: requestReset });
  const back = (
    <button type="button" className="gate-link" onClick={onBack} autoFocus={request.isSuccess}>
      {t('Back to sign-in')}
    </button>
  );
  if (request.isSuccess) {
    return (
      <ClosedGate title={t('Check your email')}>
        <p role="alert">
          {t(
            'If {login} belongs to an account with a confirmed address, you will get a link that works for one hour.',
            { login: quoted(request.variables) },
          )}
        </p>
        <p className="gate-hint">
          {t('If nothing arrives, look in your spam folder or ask an administrator.')}
        </p>
        {back}
      </ClosedGate>
    );
  }
  return (
    <Gate
      title={t('Forgot your password?')}
      note={t('Enter your username or email address to get a link for choosing a new one.')}
      submit={t('Email me a link')}
      isBusy={request.isPending}
      error={request.error}
      onSubmit={() => request.mutate(login.trim())}
      after={back}
    >
      <Field
        label={t('Username or email')}
        value={login}
        onChange={(event) => setLogin(event.target.value)}
        autoComplete="username"
        autoCapitalize="none"
        spellCheck={false}
        autoFocus
        required
      />
    </Gate>
  );
}
