import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { confirmEmail } from '../../api/account';
import { HOME } from '../../places/place';
import { replaceView } from '../../places/router';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { ClosedGate } from './Gate';
import { isSpent, readSecret } from './secret';

/** The page that the email about a new address leads to. */
export function ConfirmEmail() {
  const client = useQueryClient();
  const { login, email, is_email_confirmed } = useSession();
  const [[token = '']] = useState(readSecret);
  const { error, refetch } = useQuery({
    queryKey: ['confirm', login, token],
    queryFn: async () => {
      await confirmEmail(token);
      await client.invalidateQueries({ queryKey: keys.session });
      return null;
    },
    enabled: token !== '' && !is_email_confirmed,
    staleTime: 'static',
  });
  if (is_email_confirmed) {
    return (
      <ClosedGate title={t('Address confirmed')}>
        <p>{t('Others can now find you by {email}, and you can reset your password with it.', { email })}</p>
        <Button variant="main" onClick={() => replaceView({ view: 'folder', place: HOME })}>
          {t('Go to your files')}
        </Button>
      </ClosedGate>
    );
  }
  if (token !== '' && !isSpent(error))
    return error ? <Failed error={error} onRetry={refetch} /> : <Loading />;
  return (
    <ClosedGate title={token === '' ? t('This link is incomplete') : t('This link no longer works')}>
      <p>
        {token === ''
          ? t('Open the full link from the email, including everything after the #.')
          : t(
              'It has expired, or was meant for another account than {login}. Send a new one from your account page.',
              { login },
            )}
      </p>
      <Button variant="main" onClick={() => replaceView({ view: 'account' })}>
        {t('Go to your account')}
      </Button>
    </ClosedGate>
  );
}
