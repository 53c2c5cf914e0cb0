import { useState } from 'react';
import type { Removal } from '../../../api/account';
import { actOnAccount } from '../../../api/organisation';
import type { Device, PersonLine } from '../../../api/schema';
import { Button } from '../../../ui/Button';
import { t } from '../../../words/words';
import { DeviceRows } from '../../account/DeviceRows';
import { Section } from '../../account/Section';
import { NameList } from '../NameList';
import { NewServiceKey } from '../owners/NewServiceKey';
import { useRefreshAccounts } from '../useAccounts';

/** An account's devices, keys and tokens, each of which can be ended alone. */
export function Credentials({ account, devices }: { account: PersonLine; devices: Device[] }) {
  const refresh = useRefreshAccounts();
  const [remaining, setRemaining] = useState<string[]>([]);
  const [isCreating, setCreating] = useState(false);
  const signOut = async (device: string, removal: Removal) => {
    const done = await actOnAccount(account.login, { action: 'sign_out', device, ...removal }).finally(
      refresh,
    );
    setRemaining(done.remaining);
  };
  const isService = account.kind === 'service';
  const title = isService ? t('Keys and tokens') : t('Devices');
  return (
    <Section
      title={title}
      note={
        isService
          ? t('The application uses these. Nobody signs in to this account.')
          : t('Sign out a device that was lost. The others stay signed in.')
      }
    >
      {devices.length === 0 && <p className="soft">{t('None')}</p>}
      <DeviceRows devices={devices} label={title} onRemove={signOut} />
      <NameList title={t('The device is signed out, but these could not be ended:')} names={remaining} />
      {isService && account.state === 'active' && (
        <Button onClick={() => setCreating(true)}>{t('New key or token')}</Button>
      )}
      {isCreating && <NewServiceKey login={account.login} onClose={() => setCreating(false)} />}
    </Section>
  );
}
