import type { OpenAlarm } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { Latest } from './Latest';
import { Plan } from './Plan';
import { Progress } from './Progress';
import { useRewind } from './useRewind';
import './rewind.css';

interface Props {
  place: Place;
  /** The moment to propose. */
  time?: number;
  /** The alarm whose damage is to be undone. */
  alarm?: OpenAlarm;
  /** Called when a rewind has ended, even if the dialog was closed before. */
  onRewound?: () => void;
  onClose: () => void;
}

/** Undoes the changes in a folder since a moment. */
export function RewindDialog({ place, time, alarm, onRewound, onClose }: Props) {
  const { run, start, undo, isPending, error } = useRewind(place, onRewound);
  const name = nameOf(place);
  return (
    <Dialog
      title={name === '' ? t('Rewind') : t('Rewind {name}', { name: quoted(name) })}
      onClose={onClose}
      isWide
    >
      {run ? (
        <Progress run={run} isBusy={isPending} error={error} onUndo={undo} onClose={onClose} />
      ) : (
        <>
          {alarm?.device_name && (
            <p>
              {t('{device} is still signed in. Sign it out first, or it may damage the files again.', {
                device: quoted(alarm.device_name),
              })}
            </p>
          )}
          <Plan
            place={place}
            time={time}
            suspect={alarm?.device}
            isStarting={isPending}
            error={error}
            onStart={start}
            onClose={onClose}
          />
          <Latest place={place} isBusy={isPending} onUndo={undo} />
        </>
      )}
    </Dialog>
  );
}
