import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { ShieldAlert } from 'lucide-react';
import { useState } from 'react';
import { removeDevice } from '../../api/account';
import { dismissAlarm, fetchAlarms } from '../../api/rewinds';
import type { OpenAlarm } from '../../api/schema';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { counted, t } from '../../words/words';
import { formatDayAndClock } from '../history/moment';
import { useName } from '../history/useName';
import { RewindDialog } from './RewindDialog';
import './alarms.css';

const POLL_PERIOD_MS = 30_000;

/** A banner for each device that seems to be destroying the user's files. */
export function Alarms() {
  const client = useQueryClient();
  const { data: alarms = [] } = useQuery({
    queryKey: keys.alarms,
    queryFn: fetchAlarms,
    refetchInterval: POLL_PERIOD_MS,
  });
  // A copy, because the dialog shows its result after the alarm is gone.
  const [reviewed, review] = useState<OpenAlarm>();
  const dismiss = useMutation({
    mutationFn: dismissAlarm,
    onError: notifyProblem,
    onSettled: () => client.invalidateQueries({ queryKey: keys.alarms }),
  });
  return (
    <>
      {alarms.length > 0 && (
        <div className="alarms">
          {alarms.map((alarm) => (
            <Banner
              key={`${alarm.ns}:${alarm.device}`}
              alarm={alarm}
              onReview={() => review(alarm)}
              onDismiss={() => dismiss.mutate(alarm.device)}
            />
          ))}
        </div>
      )}
      {reviewed && (
        <RewindDialog
          place={{ ns: reviewed.ns, path: '/' }}
          time={reviewed.since}
          alarm={reviewed}
          onRewound={() => dismiss.mutate(reviewed.device)}
          onClose={() => review(undefined)}
        />
      )}
    </>
  );
}

interface BannerProps {
  alarm: OpenAlarm;
  onReview: () => void;
  onDismiss: () => void;
}

function Banner({ alarm, onReview, onDismiss }: BannerProps) {
  const client = useQueryClient();
  const who = useName(alarm.by);
  const device = alarm.device_name === null ? t('A device of {who}', { who }) : quoted(alarm.device_name);
  const signOut = useMutation({
    mutationFn: () => removeDevice(alarm.device),
    onSuccess: () => notify(t('{device} was signed out.', { device })),
    onError: notifyProblem,
    onSettled: () =>
      Promise.all([keys.alarms, keys.devices].map((queryKey) => client.invalidateQueries({ queryKey }))),
  });
  const values = { device, files: counted(alarm.count, 'file') };
  return (
    <div className="alarm">
      <ShieldAlert aria-hidden />
      <p role="alert">
        <strong>
          {alarm.cause === 'encryption'
            ? t('{device} seems to have encrypted at least {files}.', values)
            : t('{device} has deleted at least {files}.', values)}
        </strong>{' '}
        {t('Since: {time}. For example: {name}.', {
          time: formatDayAndClock(alarm.since),
          name: quoted(alarm.example),
        })}
      </p>
      <div className="alarm-actions">
        <Button variant="danger" onClick={onReview}>
          {t('Review and rewind')}
        </Button>
        {alarm.device_name !== null && (
          <Button disabled={signOut.isPending} onClick={() => signOut.mutate()}>
            {t('Sign the device out')}
          </Button>
        )}
        <Button onClick={onDismiss}>{t('This was me')}</Button>
      </div>
    </div>
  );
}
