/** The messages of a live document's WebSocket (docs/reference/collab.md). */
import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';

export interface Status {
  generation: string;
  can_edit: boolean;
  /** Why stored edits cannot be written to the file. */
  problem: { code: string; detail: string } | null;
}

/** The messages that both sides send. */
export type Message =
  | { type: 'step1' | 'step2' | 'update' | 'awareness'; bytes: Uint8Array }
  /** `count` is the number of edits that the client had made when it asked. */
  | { type: 'acknowledgement'; count: number }
  /** Names a state of the document: from the server the one just sent, from the client the one that it types on. */
  | { type: 'stamp'; stamp: string }
  | { type: 'query' };

export type ServerMessage =
  | Message
  | { type: 'status'; status: Status }
  | { type: 'denied' }
  /** This text of the client's could not be merged, and is in the conflict list. */
  | { type: 'conflict'; text: string };

const [SYNC, AWARENESS, AUTH, QUERY, ACKNOWLEDGEMENT, STATUS, STAMP, CONFLICT] = [
  0, 1, 2, 3, 102, 103, 104, 105,
];
const SYNC_STEPS = ['step1', 'step2', 'update'] as const;

export function encodeMessage(message: Message): Uint8Array<ArrayBuffer> {
  const encoder = encoding.createEncoder();
  const write = (numbers: number[], bytes?: Uint8Array) => {
    for (const number of numbers) encoding.writeVarUint(encoder, number);
    if (bytes) encoding.writeVarUint8Array(encoder, bytes);
    return encoding.toUint8Array(encoder);
  };
  switch (message.type) {
    case 'query':
      return write([QUERY]);
    case 'awareness':
      return write([AWARENESS], message.bytes);
    case 'acknowledgement':
      return write([ACKNOWLEDGEMENT], new TextEncoder().encode(String(message.count)));
    case 'stamp':
      return write([STAMP], new TextEncoder().encode(message.stamp));
    default:
      return write([SYNC, SYNC_STEPS.indexOf(message.type)], message.bytes);
  }
}

/** `undefined` for a message that only a later release knows. */
export function decodeMessage(data: Uint8Array): ServerMessage | undefined {
  const decoder = decoding.createDecoder(data);
  switch (decoding.readVarUint(decoder)) {
    case SYNC: {
      const type = SYNC_STEPS[decoding.readVarUint(decoder)];
      return type && { type, bytes: decoding.readVarUint8Array(decoder) };
    }
    case AWARENESS:
      return { type: 'awareness', bytes: decoding.readVarUint8Array(decoder) };
    case AUTH:
      return { type: 'denied' };
    case QUERY:
      return { type: 'query' };
    case ACKNOWLEDGEMENT:
      return { type: 'acknowledgement', count: Number(decoding.readVarString(decoder)) };
    case STATUS:
      return { type: 'status', status: JSON.parse(decoding.readVarString(decoder)) as Status };
    case STAMP:
      return { type: 'stamp', stamp: decoding.readVarString(decoder) };
    case CONFLICT:
      return { type: 'conflict', text: decoding.readVarString(decoder) };
    default:
      return undefined;
  }
}
