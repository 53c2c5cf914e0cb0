import * as Y from 'yjs';

/** All that is needed to continue with a replica elsewhere. */
export interface Snapshot {
  /** The document as far as the server is known to have stored it, and what was done to it since. */
  stored: Uint8Array;
  edits: Uint8Array;
  text: string;
}

/** This browser's copy of a document, which knows which edits the server has stored. It does no I/O. */
export class Replica {
  readonly doc = new Y.Doc();
  readonly text = this.doc.getText('content');
  /** The document without the unacknowledged edits. */
  readonly #stored = new Y.Doc();
  readonly #unsent: Uint8Array[] = [];
  #unsentSize = 0;
  #acknowledgedCount = 0;

  constructor(onEdit: (update: Uint8Array) => void) {
    this.doc.on('update', (update: Uint8Array, origin: unknown) => {
      if (origin === this) return;
      this.#add(update);
      onEdit(update);
    });
  }

  /** The number of edits made here so far. */
  get editCount(): number {
    return this.#acknowledgedCount + this.#unsent.length;
  }

  get hasUnsent(): boolean {
    return this.#unsent.length > 0;
  }

  /** The bytes of the unacknowledged edits. */
  get unsentSize(): number {
    return this.#unsentSize;
  }

  /** The last text known to be stored. */
  get base(): string {
    return this.#stored.getText('content').toJSON();
  }

  /** Applies an update that the server has stored. */
  receive(update: Uint8Array) {
    Y.applyUpdate(this.#stored, update);
    Y.applyUpdate(this.doc, update, this);
  }

  /** Notes that the first `count` edits are stored. */
  acknowledge(count: number) {
    for (const update of this.#unsent.splice(0, count - this.#acknowledgedCount)) {
      Y.applyUpdate(this.#stored, update);
      this.#unsentSize -= update.length;
      this.#acknowledgedCount += 1;
    }
  }

  snapshot(): Snapshot {
    return {
      stored: Y.encodeStateAsUpdate(this.#stored),
      edits: Y.encodeStateAsUpdate(this.doc, Y.encodeStateVector(this.#stored)),
      text: this.text.toJSON(),
    };
  }

  /** Takes over the edits of another replica, which must be of the same generation. */
  restore({ stored, edits }: Snapshot) {
    this.receive(stored);
    Y.applyUpdate(this.doc, edits, this);
    this.#add(edits);
  }

  #add(update: Uint8Array) {
    this.#unsent.push(update);
    this.#unsentSize += update.length;
  }
}
