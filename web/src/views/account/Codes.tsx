import { useState } from 'react';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { counted, t } from '../../words/words';
import { EndCodes } from './EndCodes';
import { NewCodes } from './NewCodes';
import { Section } from './Section';

/** With fewer recovery codes it is time for new ones. */
const FEW = 3;

/** Two-factor authentication settings. */
export function Codes() {
  const { has_codes, recovery_count } = useSession();
  const [asked, ask] = useState<'new' | 'end'>();
  return (
    <Section
      title={t('Codes')}
      note={t('Whoever has your password still needs a code from your phone to get in.')}
    >
      {has_codes ? (
        <>
          <p>{t('Codes are on. {codes} left.', { codes: counted(recovery_count, 'recovery code') })}</p>
          {recovery_count < FEW && (
            <p className="soft">{t('For new recovery codes turn codes off, and on again.')}</p>
          )}
          <Button onClick={() => ask('end')}>{t('Turn codes off')}</Button>
        </>
      ) : (
        <Button onClick={() => ask('new')}>{t('Turn codes on')}</Button>
      )}
      {asked === 'new' && <NewCodes onClose={() => ask(undefined)} />}
      {asked === 'end' && <EndCodes onClose={() => ask(undefined)} />}
    </Section>
  );
}
