// One editor's connection, in y-protocols or in Hocuspocus's variant of it.

import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import WebSocket from 'ws';
import * as Y from 'yjs';

export interface Gateway {
  /** The document's name replaces each `{}`. */
  url: string;
  headers: Record<string, string>;
  is_hocuspocus: boolean;
  /** The distance between the editors and the gateway, one way. */
  delay_ms: number;
}

const [SYNC, AUTH, HOCUSPOCUS_ACKNOWLEDGEMENT, ACKNOWLEDGEMENT] = [0, 2, 8, 102];
const [STEP_1, STEP_2, UPDATE] = [0, 1, 2];

/** Only an observer applies the edits of others. The rest read and drop them, which keeps the load generator light. */
export class Connection {
  readonly doc = new Y.Doc();
  readonly text = this.doc.getText('content');
  /** The number of own characters that the server has acknowledged. */
  acknowledged = 0;
  /** Why the connection has ended. */
  ending: string | undefined;

  readonly #gateway: Gateway;
  readonly #name: string;
  readonly #isObserver: boolean;
  readonly #socket: WebSocket;
  /** For each update that was sent, the number of own characters up to it. */
  readonly #sent: number[] = [];
  #acknowledgedCount = 0;
  #hasText = false;
  #onChange = (): void => {};

  private constructor(gateway: Gateway, name: string, isObserver: boolean) {
    [this.#gateway, this.#name, this.#isObserver] = [gateway, name, isObserver];
    const url = gateway.url.replaceAll('{}', name);
    this.#socket = new WebSocket(url, { headers: gateway.headers, perMessageDeflate: false });
    this.#socket.on('open', () => {
      // An empty token.
      if (gateway.is_hocuspocus) this.#send([AUTH, 0], new Uint8Array());
      this.#send([SYNC, STEP_1], Y.encodeStateVector(this.doc));
    });
    this.#socket.on('message', (message: Buffer) => this.#travel(() => this.#receive(message)));
    this.#socket.on('error', (error) => this.#end(error.message));
    this.#socket.on('close', (code, reason) => this.#end(`closed with ${code} ${reason.toString()}`));
  }

  /** Resolves once both sides have each other's text. */
  static async open(gateway: Gateway, name: string, isObserver = false): Promise<Connection> {
    const connection = new Connection(gateway, name, isObserver);
    await connection.#until(() => connection.#hasText && connection.#sent.length > 0);
    await connection.settle();
    return connection;
  }

  /** Sends the changes that `change` makes to the text as one update, and returns it. */
  edit(change: () => void): Uint8Array | undefined {
    let made: Uint8Array | undefined;
    const keep = (update: Uint8Array): void => void (made = update);
    this.doc.on('update', keep);
    this.doc.transact(change);
    this.doc.off('update', keep);
    if (made) this.#sendUpdate(UPDATE, made);
    return made;
  }

  /** Asks the server to acknowledge all updates so far. Hocuspocus acknowledges each without being asked. */
  ask(): void {
    if (!this.#gateway.is_hocuspocus) this.#send([ACKNOWLEDGEMENT], Buffer.from(String(this.#sent.length)));
  }

  /** Resolves once all updates are acknowledged. */
  async settle(): Promise<void> {
    this.ask();
    await this.#until(() => this.#acknowledgedCount === this.#sent.length);
  }

  async #until(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      if (this.ending) throw new Error(`${this.#name}: ${this.ending}`);
      await new Promise<void>((resolve) => (this.#onChange = resolve));
    }
  }

  #end(reason: string): void {
    this.ending ??= reason;
    this.#onChange();
  }

  #travel(arrive: () => void): void {
    if (this.#gateway.delay_ms) setTimeout(arrive, this.#gateway.delay_ms);
    else arrive();
  }

  #send(kind: number[], payload: Uint8Array): void {
    const encoder = encoding.createEncoder();
    if (this.#gateway.is_hocuspocus) encoding.writeVarString(encoder, this.#name);
    for (const part of kind) encoding.writeVarUint(encoder, part);
    encoding.writeVarUint8Array(encoder, payload);
    this.#travel(() => this.#socket.send(encoding.toUint8Array(encoder)));
  }

  #sendUpdate(step: number, update: Uint8Array): void {
    this.#sent.push(Y.getState(this.doc.store, this.doc.clientID));
    this.#send([SYNC, step], update);
  }

  #receive(message: Uint8Array): void {
    const decoder = decoding.createDecoder(message);
    if (this.#gateway.is_hocuspocus) decoding.readVarUint8Array(decoder);
    const kind = decoding.readVarUint(decoder);
    if (kind === SYNC) {
      const step = decoding.readVarUint(decoder);
      if (step === UPDATE && !this.#isObserver && this.#hasText) return;
      this.#receiveStep(step, decoding.readVarUint8Array(decoder));
    } else if (kind === ACKNOWLEDGEMENT) {
      this.#acknowledgedCount = Number(decoding.readVarString(decoder));
    } else if (kind === HOCUSPOCUS_ACKNOWLEDGEMENT) {
      this.#acknowledgedCount += decoding.readVarUint(decoder);
    }
    this.acknowledged = this.#sent[this.#acknowledgedCount - 1] ?? 0;
    this.#onChange();
  }

  #receiveStep(step: number, payload: Uint8Array): void {
    if (step === STEP_1) {
      this.#sendUpdate(STEP_2, Y.encodeStateAsUpdate(this.doc, payload));
      this.ask();
    } else {
      Y.applyUpdate(this.doc, payload);
      this.#hasText ||= step === STEP_2;
    }
  }
}
