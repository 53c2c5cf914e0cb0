import { useState } from 'react';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { counted, t } from '../../words/words';
import { EndCodes } from './EndCodes';
import { NewCodes } from './NewCodes';
import { Section } from './Section';

/** Suggest new recovery codes when few are left. */
const LOW_CODE_COUNT = 3;

/** Two-factor authentication settings. */
export function Codes() {
  const { has_codes, recovery_count } = useSession();
  const [dialog, openDialog] = useState<'new' | 'end'>();
  return (
    <Section
      title={t('Two-factor authentication')}
      note={t('Require a code from your phone as well as your password to sign in.')}
    >
      {has_codes ? (
        <>
          <p>{t('2FA is on. {codes} left.', { codes: counted(recovery_count, 'recovery code') })}</p>
          {recovery_count < LOW_CODE_COUNT && (
            <p className="soft">{t('To get new recovery codes, turn 2FA off and on again.')}</p>
          )}
          <Button onClick={() => openDialog('end')}>{t('Turn off 2FA')}</Button>
        </>
      ) : (
        <Button onClick={() => openDialog('new')}>{t('Turn on 2FA')}</Button>
      )}
      {dialog === 'new' && <NewCodes onClose={() => openDialog(undefined)} />}
      {dialog === 'end' && <EndCodes onClose={() => openDialog(undefined)} />}
    </Section>
  );
}
