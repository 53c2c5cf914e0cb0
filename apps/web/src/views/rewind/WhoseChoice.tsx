import { useQuery } from '@tanstack/react-query';
import { fetchDevices } from '../../api/account';
import type { Device, RewindOrder } from '../../api/schema';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { formatTime, quoted } from '../../text/text';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { useColleagues } from './useColleagues';

export type Whose = 'own' | 'everyone' | `device:${string}` | `by:${string}`;

export function orderOf(whose: Whose): RewindOrder {
  if (whose === 'own') return {};
  if (whose.startsWith('by:')) return { by: whose.slice('by:'.length) };
  return whose === 'everyone' ? { everyone: true } : { device: whose.slice('device:'.length) };
}

interface Props {
  place: Place;
  value: Whose;
  /** The device of an alarm, which may be signed out or someone else's. */
  suspect: string | undefined;
  onChoose: (whose: Whose) => void;
}

/** Chooses whose changes a rewind undoes. */
export function WhoseChoice({ place, value, suspect, onChoose }: Props) {
  const { data: devices = [] } = useQuery({ queryKey: keys.devices, queryFn: fetchDevices });
  const colleagues = useColleagues(place);
  const choices: [Whose, string][] = [
    ['own', t('My changes and anyone’s deletions')],
    ['everyone', t('Everyone’s changes')],
    ...colleagues.map(({ login, name }): [Whose, string] => [
      `by:${login}`,
      t('Only the changes by {who}', { who: name ? `${name} (${login})` : login }),
    ]),
    ...devices.map((device): [Whose, string] => [`device:${device.id}`, describe(device)]),
  ];
  if (suspect !== undefined && !devices.some(({ id }) => id === suspect))
    choices.push([`device:${suspect}`, t('Only the device that caused the alarm')]);
  return (
    <div className="field">
      <Choice label={t('Changes to undo')} value={value} choices={choices} onChoose={onChoose} />
      <p className="field-note">
        {value === 'own' && t('Other people’s edits stay.')}
        {value === 'everyone' && t('Other people’s edits are undone too.')}
        {value.startsWith('by:') && t('Everyone else’s changes stay.')}
        {value.startsWith('device:') && t('Changes from other devices stay.')}
      </p>
    </div>
  );
}

/** Several browsers can have the same name, so the time tells them apart. */
function describe({ name, created, is_this }: Device): string {
  if (is_this) return t('Only this browser');
  return t('Only {name} (added {time})', { name: quoted(name), time: formatTime(created) });
}
