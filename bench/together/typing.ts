// Editors type on a fixed schedule, and observers note when each key arrives.

import { setTimeout as sleep } from 'node:timers/promises';
import type * as Y from 'yjs';

import { Connection, type Gateway } from './connection.ts';

export interface Load {
  documents: string[];
  /** Both per document. */
  editors: number;
  observers: number;
  keys_per_second: number;
  /** Without it, typing lasts until all connections have ended. */
  seconds: number | null;
}

const SENTENCE = 'Many people write in one document, and none of them loses a key.\n';
/** What a document holds before the typing: 2 kB. */
const FIRST_TEXT = SENTENCE.repeat(31);
const OPENING_COUNT_MAX = 32;
/** Keys of this first period are not timed: a JavaScript server is still being compiled. */
const WARM_UP_MS = 2000;
/** A key that takes longer than this after the last one counts as never seen. */
const PATIENCE_MS = 30_000;

class Typist {
  readonly connection: Connection;
  /** When each key was due. A late load generator thus lengthens the times, and never lightens the load. */
  readonly due: number[] = [];
  /** The number of keys that any observer has seen. */
  seen = 0;
  #at = 0;

  constructor(connection: Connection) {
    this.connection = connection;
  }

  /** Each sentence starts at another place. */
  type(due: number): void {
    const { text } = this.connection;
    const index = this.due.length % SENTENCE.length;
    if (index === 0) this.#at = Math.floor(Math.random() * text.length);
    this.due.push(due);
    this.connection.edit(() => text.insert(this.#at++, SENTENCE.charAt(index)));
    this.connection.ask();
  }
}

/** Runs `work` for 0 to `count - 1`, a few at a time. */
async function forEach(count: number, work: (index: number) => Promise<void>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < count) await work(next++);
  };
  await Promise.all(Array.from({ length: OPENING_COUNT_MAX }, worker));
}

/** A document's editors and observers take the gateways in turn. */
async function connect(gateways: Gateway[], load: Load): Promise<[Typist[], Connection[]]> {
  const { documents } = load;
  const open = (index: number, first: number, isObserver: boolean): Promise<Connection> => {
    const [document, seat] = [index % documents.length, first + Math.floor(index / documents.length)];
    return Connection.open(gateways[(document + seat) % gateways.length], documents[document], isObserver);
  };
  const [typists, observers]: [Typist[], Connection[]] = [[], []];
  await forEach(documents.length * load.observers, async (index) => {
    const observer = await open(index, 0, true);
    observers.push(observer);
    if (index < documents.length) observer.edit(() => observer.text.insert(0, FIRST_TEXT));
    await observer.settle();
  });
  await forEach(documents.length * load.editors, async (index) => {
    typists.push(new Typist(await open(index, load.observers, false)));
  });
  return [typists, observers];
}

/** Calls `onKey` with the due time of each key that has become part of the observer's text. */
function observe(observer: Connection, typists: Map<number, Typist>, onKey: (due: number) => void): void {
  observer.doc.on('afterTransaction', ({ beforeState, afterState }: Y.Transaction) => {
    for (const [client, count] of afterState) {
      const typist = typists.get(client);
      if (!typist) continue;
      for (let key = beforeState.get(client) ?? 0; key < count; key++) onKey(typist.due[key]);
      typist.seen = Math.max(typist.seen, count);
    }
  });
}

export async function type(gateways: Gateway[], load: Load): Promise<object> {
  const [typists, observers] = await connect(gateways, load);
  const connections = [...typists.map((typist) => typist.connection), ...observers];
  const isOver = (): boolean => connections.every((connection) => connection.ending);
  const byClient = new Map(typists.map((typist) => [typist.connection.doc.clientID, typist]));
  const [start, processorTime] = [performance.now(), process.cpuUsage()];
  const timedFrom = start + WARM_UP_MS;
  const times: number[] = [];
  for (const observer of observers) {
    observe(observer, byClient, (due) => due >= timedFrom && times.push(performance.now() - due));
  }

  console.error('typing');
  const end = timedFrom + 1000 * (load.seconds ?? Infinity);
  const pause = 1000 / load.keys_per_second / typists.length;
  let expected = 0;
  for (let key = 0, due = start; due < end && !isOver(); due = start + ++key * pause) {
    while (due > performance.now()) await sleep(1);
    typists[key % typists.length].type(due);
    if (due >= timedFrom) expected += load.observers;
    // A generator that is behind must still read.
    if (key % 64 === 0) await new Promise(setImmediate);
  }
  const { user, system } = process.cpuUsage(processorTime);
  const generatorShare = (user + system) / 1000 / (performance.now() - start);
  while (times.length < expected && performance.now() < end + PATIENCE_MS && !isOver()) await sleep(50);

  times.sort((a, b) => a - b);
  const percentile = (rank: number): number | null => times[Math.ceil(expected * rank) - 1] ?? null;
  return {
    ms: { p50: percentile(0.5), p95: percentile(0.95), p99: percentile(0.99) },
    unseen_share: 1 - times.length / expected,
    generator_share: generatorShare,
    endings: connections.flatMap((connection) => connection.ending ?? []),
    acknowledged: Object.fromEntries(
      [...byClient].map(([id, typist]) => [id, typist.connection.acknowledged]),
    ),
    seen: Object.fromEntries([...byClient].map(([id, typist]) => [id, typist.seen])),
  };
}
