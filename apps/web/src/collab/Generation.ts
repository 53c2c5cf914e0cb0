import {
  applyAwarenessUpdate,
  Awareness,
  encodeAwarenessUpdate,
  removeAwarenessStates,
} from 'y-protocols/awareness';
import * as Y from 'yjs';
import type { Message } from './messages';
import { Replica } from './Replica';

/** The stamp of a state from before the connection. */
const EARLIER = '0';

/** One history of a document, with the people in it. It speaks the protocol through `send`, and does no I/O. */
export class Generation {
  readonly replica: Replica;
  readonly awareness: Awareness;
  /** Unknown until the server has named it. */
  id: string | undefined;
  #send: ((message: Message) => void) | undefined;
  /** Whether this connection has carried all edits so far. Only then does an acknowledgement cover them. */
  #isCaughtUp = false;
  /** Whether this connection has brought the whole document. Only then does a stamp describe it. */
  #isSynced = false;
  /** The state on screen, and the last one that the server was told of. */
  #stamps = { shown: EARLIER, named: EARLIER };

  constructor(onEdit: () => void) {
    this.replica = new Replica((bytes) => {
      if (this.#isCaughtUp) this.#sendEdits('update', bytes);
      onEdit();
    });
    this.awareness = new Awareness(this.replica.doc);
    // Nobody is here until an editor shows the text.
    this.awareness.setLocalState(null);
    this.awareness.on('update', (_: unknown, origin: unknown) => {
      if (origin !== 'local') return;
      const bytes = encodeAwarenessUpdate(this.awareness, [this.awareness.clientID]);
      this.#send?.({ type: 'awareness', bytes });
    });
  }

  connect(send: (message: Message) => void) {
    this.#send = send;
    this.#isCaughtUp = !this.replica.hasUnsent;
    this.#isSynced = false;
    this.#stamps = { shown: EARLIER, named: EARLIER };
    send({ type: 'stamp', stamp: EARLIER });
    send({ type: 'step1', bytes: Y.encodeStateVector(this.replica.unmixed()) });
    send({ type: 'query' });
    const own = this.awareness.getLocalState();
    if (own) this.awareness.setLocalState(own);
  }

  disconnect() {
    this.#send = undefined;
    this.#isCaughtUp = false;
    const { awareness } = this;
    const others = [...awareness.meta.keys()].filter((client) => client !== awareness.clientID);
    removeAwarenessStates(awareness, others, this);
    // Otherwise their unchanged states would count as old news on the next connection.
    for (const client of others) awareness.meta.delete(client);
    // The server announces this departure with the next clock value, so a return needs a later one.
    awareness.setLocalState(awareness.getLocalState());
  }

  receive(message: Message) {
    switch (message.type) {
      case 'step1':
        this.#isCaughtUp = true;
        {
          this.#sendEdits('step2', Y.encodeStateAsUpdate(this.replica.unmixed(), message.bytes));
          return;
        }
      case 'step2':
      case 'update': {
        this.#isSynced ||= message.type === 'step2';
        this.replica.receive(message.bytes);
        return;
      }
      case 'stamp': {
        if (this.#isSynced) this.#stamps.shown = message.stamp;
        return;
      }
      case 'acknowledgement': {
        this.replica.acknowledge(message.count);
        return;
      }
      case 'awareness': {
        applyAwarenessUpdate(this.awareness, message.bytes, this);
        return;
      }
      case 'query':
        return undefined;
    }
  }

  #sendEdits(type: 'step2' | 'update', bytes: Uint8Array) {
    const { shown, named } = this.#stamps;
    if (shown !== named) this.#send?.({ type: 'stamp', stamp: shown });
    this.#stamps.named = shown;
    this.#send?.({ type, bytes });
    if (this.replica.hasUnsent) this.#send?.({ type: 'acknowledgement', count: this.replica.editCount });
  }
}
