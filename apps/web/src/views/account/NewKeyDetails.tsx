import { useState } from 'react';
import { BASE } from '../../places/base';
import type { NewKey } from '../../api/schema';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { Copyable } from './Copyable';
import { curlLines, PROGRAMS, type Program } from './lines';

/** Shows a new S3 key with setup instructions. */
export function NewKeyDetails({ created, onClose }: { created: NewKey; onClose: () => void }) {
  const { access_key, secret_key, endpoint } = created;
  return (
    <SecretDialog title={t('Your new key')} onClose={onClose}>
      <Copyable label={t('Access key')} text={access_key} />
      <Copyable label={t('Secret key')} text={secret_key} />
      {endpoint ? (
        <SetupCommands accessKey={{ ...created, endpoint }} />
      ) : (
        <p className="soft">
          {t('S3 access is not enabled on this cluster. An administrator can turn it on.')}
        </p>
      )}
    </SecretDialog>
  );
}

/** Setup commands for each S3 client. */
function SetupCommands({ accessKey }: { accessKey: NewKey & { endpoint: string } }) {
  const [program, setProgram] = useState<Program>('aws');
  return (
    <>
      <fieldset className="programs">
        <legend>{t('Terminal commands')}</legend>
        {(Object.keys(PROGRAMS) as Program[]).map((each) => (
          <label key={each}>
            <input type="radio" name="program" checked={each === program} onChange={() => setProgram(each)} />
            {each}
          </label>
        ))}
      </fieldset>
      <Copyable key={program} label={program} text={PROGRAMS[program](accessKey).join('\n')} />
    </>
  );
}

/** A new token for scripts. */
export function NewTokenDetails({ token, onClose }: { token: string; onClose: () => void }) {
  return (
    <SecretDialog title={t('Your new token')} onClose={onClose}>
      <Copyable label={t('Token')} text={token} />
      <Copyable
        label={t('Try it in your terminal')}
        text={curlLines(token, location.origin + BASE).join('\n')}
      />
    </SecretDialog>
  );
}

function SecretDialog({
  title,
  onClose,
  children,
}: {
  title: string;
  onClose: () => void;
  children: React.ReactNode;
}) {
  return (
    <Dialog title={title} onClose={onClose} isWide>
      <p>{t('Copy it now. It is only shown once.')}</p>
      {children}
      <div className="dialog-footer">
        <Button variant="main" onClick={onClose}>
          {t('Done')}
        </Button>
      </div>
    </Dialog>
  );
}
