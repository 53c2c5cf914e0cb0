import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { fetchDevices, removeOtherDevices } from '../../api/account';
import { keys } from '../../state/keys';
import { Button } from '../../ui/Button';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { DeviceRows } from './DeviceRows';
import { Section } from './Section';

/** The user's signed-in devices. */
export function Devices() {
  const client = useQueryClient();
  const devices = useQuery({ queryKey: keys.devices, queryFn: fetchDevices });
  const removeOthers = useMutation({
    mutationFn: removeOtherDevices,
    onSuccess: () => client.invalidateQueries({ queryKey: keys.devices }),
  });
  const machines = devices.data?.filter(({ kind }) => kind === 'device') ?? [];
  return (
    <Section
      title={t('Where you are signed in')}
      note={t('If you do not recognise a device, sign it out and change your password.')}
    >
      {devices.isPending && <Loading />}
      {devices.error && !devices.data && <Failed error={devices.error} onRetry={devices.refetch} />}
      <DeviceRows devices={machines} label={t('Where you are signed in')} />
      <ProblemLine error={removeOthers.error} />
      {machines.length > 1 && (
        <Button onClick={() => removeOthers.mutate()} disabled={removeOthers.isPending}>
          {t('Sign out everywhere else')}
        </Button>
      )}
    </Section>
  );
}
