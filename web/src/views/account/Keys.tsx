import { useQuery } from '@tanstack/react-query';
import { KeyRound, Terminal } from 'lucide-react';
import { useState } from 'react';
import { fetchDevices } from '../../api/account';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { DeviceRows } from './DeviceRows';
import { KeyDialog, type KeyKind } from './KeyDialog';
import { Section } from './Section';

/** API tokens and S3 access keys. */
export function Keys() {
  const devices = useQuery({ queryKey: ['devices'], queryFn: fetchDevices });
  const [asked, ask] = useState<KeyKind>();
  return (
    <Section
      title={t('Keys for programs')}
      note={t('Backups, scripts and everything that speaks S3 sign in with a key of their own.')}
    >
      <DeviceRows
        devices={devices.data?.filter(({ kind }) => kind !== 'device') ?? []}
        label={t('Keys for programs')}
      />
      <div className="account-buttons">
        <Button onClick={() => ask('key')}>
          <KeyRound aria-hidden />
          {t('New key for S3')}
        </Button>
        <Button onClick={() => ask('token')}>
          <Terminal aria-hidden />
          {t('New token for scripts')}
        </Button>
      </div>
      {asked && <KeyDialog kind={asked} onClose={() => ask(undefined)} />}
    </Section>
  );
}
