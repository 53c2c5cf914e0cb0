import { useMutation, useQueryClient } from '@tanstack/react-query';
import { KeyRound, LogOut, Monitor, Smartphone, Terminal, Trash2 } from 'lucide-react';
import { useState } from 'react';
import { removeDevice, type Removal } from '../../api/account';
import type { Device } from '../../api/schema';
import { keys } from '../../state/keys';
import { confirm } from '../../state/questions';
import { formatFullTime, formatTime, quoted } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { EndMade } from './EndMade';

const ICONS = { device: Monitor, token: Terminal, key: KeyRound, app_password: KeyRound };
const KINDS = { device: '', token: t('API token'), key: t('S3 key'), app_password: t('App password') };

interface Props {
  devices: Device[];
  label: string;
  /** For another account's credentials. */
  onRemove?: (id: string, removal: Removal) => Promise<unknown>;
}

/** A list of credentials, each with a revoke button. */
export function DeviceRows({ devices, label, onRemove = removeDevice }: Props) {
  const client = useQueryClient();
  const [asked, ask] = useState<Device>();
  const remove = useMutation({
    mutationFn: ({ id, removal }: { id: string; removal: Removal }) => onRemove(id, removal),
    onSuccess: () => ask(undefined),
    onSettled: () => client.invalidateQueries({ queryKey: keys.devices }),
  });
  const end = async (device: Device) => {
    const { id, name, kind, made } = device;
    const question = {
      title: t('Revoke {name}', { name: quoted(name) }),
      text: t('Programs that use it stop working. This cannot be undone.'),
      submit: t('Revoke'),
    };
    if (made.length > 0) ask(device);
    // A device can sign in again.
    else if (kind === 'device' || (await confirm(question))) remove.mutate({ id, removal: {} });
  };
  if (devices.length === 0) return null;
  return (
    <>
      <ul className="rows" aria-label={label}>
        {devices.map((device) => {
          const { id, name, kind, is_this } = device;
          const isPhone = kind === 'device' && /iPhone|iPad|Android/.test(name);
          const [Icon, RemoveIcon] = [
            isPhone ? Smartphone : ICONS[kind],
            kind === 'device' ? LogOut : Trash2,
          ];
          const signOutLabel = kind === 'device' ? t('Sign out {name}', { name: quoted(name) }) : '';
          return (
            <li key={id}>
              <Icon aria-hidden />
              <span className="rows-text">
                <Name>{name}</Name>
                <span className="soft">{describe(device)}</span>
              </span>
              {!is_this && (
                <IconButton
                  label={signOutLabel || t('Revoke {name}', { name: quoted(name) })}
                  onClick={() => end(device)}
                  disabled={remove.isPending}
                >
                  <RemoveIcon />
                </IconButton>
              )}
            </li>
          );
        })}
      </ul>
      {asked ? (
        <EndMade
          device={asked}
          isBusy={remove.isPending}
          error={remove.error}
          onSubmit={(removal) => remove.mutate({ id: asked.id, removal })}
          onClose={() => ask(undefined)}
        />
      ) : (
        <ProblemLine error={remove.error} />
      )}
    </>
  );
}

const DAY = 24 * 60 * 60 * 1000;

/** The server records only the day, in its own time zone. */
function isToday(time: number): boolean {
  return Math.floor(time / DAY) === Math.floor(Date.now() / DAY);
}

function describe({ kind, created, used, expires, is_this, is_app_password, opens_account }: Device): string {
  if (is_this) return t('This browser');
  return [
    is_app_password ? t('App password') : KINDS[kind],
    kind === 'token' && opens_account && t('opens your whole account'),
    isToday(used) ? t('used today') : t('used {time}', { time: formatTime(used) }),
    expires !== null && t('expires {time}', { time: formatTime(expires) }),
    t('since {time}', { time: formatFullTime(created) }),
  ]
    .filter(Boolean)
    .join(' · ');
}
