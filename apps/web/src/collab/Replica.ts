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
  /** The document on which the oldest unacknowledged edit was made. */
  readonly #stored = new Y.Doc();
  /** That edit, and all that was typed or received since. */
  readonly #since: { update: Uint8Array; isOwn: boolean }[] = [];
  #editCount = 0;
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
    return this.#editCount;
  }

  get hasUnsent(): boolean {
    return this.#since.length > 0;
  }

  /** The bytes of the unacknowledged edits. */
  get unsentSize(): number {
    return this.#unsentSize;
  }

  /** The stored text on which the unacknowledged edits were made. */
  get base(): string {
    return this.#stored.getText('content').toJSON();
  }

  /** Applies an update that the server has stored. */
  receive(update: Uint8Array) {
    if (this.hasUnsent) this.#since.push({ update, isOwn: false });
    else Y.applyUpdate(this.#stored, update);
    Y.applyUpdate(this.doc, update, this);
  }

  /**
   * The document as its user wrote it, for the server to judge. What has arrived since is left out, unless an edit
   * builds on it: on screen it may be spliced with edits that the server has not accepted.
   */
  unmixed(): Y.Doc {
    const received = this.#since.filter(({ isOwn }) => !isOwn);
    if (received.length === 0) return this.doc;
    const doc = new Y.Doc();
    Y.applyUpdate(doc, Y.encodeStateAsUpdate(this.#stored));
    for (const { update, isOwn } of this.#since) if (isOwn) Y.applyUpdate(doc, update);
    for (const { update } of received) {
      if (doc.store.pendingStructs === null && doc.store.pendingDs === null) break;
      Y.applyUpdate(doc, update);
    }
    return doc;
  }

  /** Notes that the first `count` edits are stored. */
  acknowledge(count: number) {
    let done = 0;
    for (const { update, isOwn } of this.#since) {
      if (isOwn && this.#acknowledgedCount >= count) break;
      Y.applyUpdate(this.#stored, update);
      done += 1;
      if (!isOwn) continue;
      this.#unsentSize -= update.length;
      this.#acknowledgedCount += 1;
    }
    this.#since.splice(0, done);
  }

  snapshot(): Snapshot {
    return {
      stored: Y.encodeStateAsUpdate(this.#stored),
      edits: Y.encodeStateAsUpdate(this.unmixed(), Y.encodeStateVector(this.#stored)),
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
    this.#since.push({ update, isOwn: true });
    this.#editCount += 1;
    this.#unsentSize += update.length;
  }
}
