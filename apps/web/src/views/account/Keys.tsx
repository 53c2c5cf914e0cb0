import { useQuery } from '@tanstack/react-query';
import { KeyRound, Smartphone, Terminal } from 'lucide-react';
import { useState } from 'react';
import { fetchDevices } from '../../api/account';
import { keys } from '../../state/keys';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { DeviceRows } from './DeviceRows';
import { KeyDialog, type KeyKind } from './KeyDialog';
import { Section } from './Section';

/** App passwords, API tokens and S3 access keys. */
export function Keys() {
  const devices = useQuery({ queryKey: keys.devices, queryFn: fetchDevices });
  const { is_guest } = useSession();
  const [dialog, openDialog] = useState<KeyKind>();
  return (
    <Section
      title={t('Keys and tokens')}
      note={t('Give phone apps, WebDAV drives, scripts and S3 clients their own credentials.')}
    >
      <DeviceRows
        devices={devices.data?.filter(({ kind }) => kind !== 'device') ?? []}
        label={t('Keys and tokens')}
      />
      <div className="account-buttons">
        <Button onClick={() => openDialog('password')}>
          <Smartphone aria-hidden />
          {t('New app password')}
        </Button>
        {!is_guest && (
          <>
            <Button onClick={() => openDialog('key')}>
              <KeyRound aria-hidden />
              {t('New S3 key')}
            </Button>
            <Button onClick={() => openDialog('token')}>
              <Terminal aria-hidden />
              {t('New API token')}
            </Button>
          </>
        )}
      </div>
      {dialog && <KeyDialog kind={dialog} onClose={() => openDialog(undefined)} />}
    </Section>
  );
}
