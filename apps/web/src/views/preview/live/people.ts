import type { Awareness } from 'y-protocols/awareness';
import { t } from '../../../words/words';

/** Somebody else's connection to a document. */
export interface Peer {
  client: number;
  name: string;
  color: string;
  /** Whatever their client has sent. */
  cursor: unknown;
}

interface State {
  /** The server sets this. */
  user?: { name: string; color: string; is_guest: boolean };
  cursor?: unknown;
}

export function peersIn(awareness: Awareness): Peer[] {
  return [...(awareness.getStates() as Map<number, State>)].flatMap(([client, { user, cursor }]) =>
    user === undefined || client === awareness.clientID
      ? []
      : { client, name: user.is_guest ? t('A guest') : user.name, color: user.color, cursor },
  );
}
