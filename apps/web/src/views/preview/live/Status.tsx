import { useSyncExternalStore } from 'react';
import type { Awareness } from 'y-protocols/awareness';
import type { LiveState } from '../../../collab/LiveDocument';
import { initialOf } from '../../../text/text';
import { t } from '../../../words/words';
import { peersIn } from './people';

const FACE_COUNT_MAX = 3;

interface Props {
  state: LiveState;
  canComment: boolean;
  /** Says who has locked the file. */
  lock: string | undefined;
}

/** Changes with every key, so it is not announced. */
export function SaveState({ state, canComment, lock }: Props) {
  const { saving, problem, canEdit } = state;
  const role = canComment ? t('Can comment') : t('Can view');
  const saved = problem ? t('Not saved yet') : t('Saved');
  const texts = { untouched: '', waiting: t('Saving…'), late: t('Not saved yet'), saved };
  return <span className="live-state soft">{canEdit ? texts[saving] : (lock ?? role)}</span>;
}

/** The only live region: it speaks when edits are at risk. */
export function Trouble({ state }: { state: LiveState }) {
  const text = troubleIn(state);
  return <div role="status">{text && <p className="edit-note">{text}</p>}</div>;
}

function troubleIn({ saving, keeping, problem, error }: LiveState): string | undefined {
  if (saving === 'late' && keeping === 'failed')
    return t(
      'Your changes have not reached the server, and this browser cannot keep them. Leave this tab open.',
    );
  if (saving === 'late')
    return t(
      'Your changes have not reached the server yet. This browser keeps them and sends them when it can.',
    );
  if (problem?.code === 'no_room')
    return t('The changes are kept, but the file has no room for them. Free up space or ask the owner to.');
  if (problem) return t('The changes are kept, and will be written to the file as soon as possible.');
  return error?.message;
}

/** Who else is here. */
export function Presence({ awareness }: { awareness: Awareness }) {
  // A string compares by value, so a moving cursor renders nothing.
  const json = useSyncExternalStore(
    (listener) => {
      awareness.on('change', listener);
      return () => awareness.off('change', listener);
    },
    () => JSON.stringify(peersIn(awareness).map(({ name, color }) => [name, color])),
  );
  const peers = JSON.parse(json) as [name: string, color: string][];
  if (peers.length === 0) return null;
  const label = t('Also here: {names}', { names: peers.map(([name]) => name).join(', ') });
  return (
    <span className="presence" role="img" aria-label={label} title={label}>
      {peers.slice(0, FACE_COUNT_MAX).map(([name, color], index) => (
        <span key={index} style={{ background: color }}>
          {initialOf(name)}
        </span>
      ))}
      {peers.length > FACE_COUNT_MAX && <span>+{peers.length - FACE_COUNT_MAX}</span>}
    </span>
  );
}
