import { useState } from 'react';
import { BASE } from '../../places/base';
import type { NewKey } from '../../api/schema';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { Copyable } from './Copyable';
import { curlLines, PROGRAMS, type Program } from './lines';
import { QrCode } from './QrCode';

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

/** A new token for WebDAV and for Nextcloud's apps, which can scan it. */
export function NewAppPassword({ password, onClose }: { password: string; onClose: () => void }) {
  const { login } = useSession();
  const site = location.origin + BASE;
  return (
    <SecretDialog title={t('Your new app password')} onClose={onClose}>
      <Copyable label={t('WebDAV address')} text={`${site}/dav/`} />
      <Copyable label={t('Username')} text={login} />
      <Copyable label={t('App password')} text={password} />
      <p className="soft">{t('In the Nextcloud app on your phone, scan this code to sign in.')}</p>
      <QrCode
        text={`nc://login/user:${login}&password:${password}&server:${site}`}
        label={t('Sign-in code for the Nextcloud app')}
      />
    </SecretDialog>
  );
}

/** Shows a secret that cannot be displayed again. */
export function SecretDialog({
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
