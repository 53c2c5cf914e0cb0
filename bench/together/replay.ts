// Replays a trace of github.com/josephg/editing-traces: one update per transaction, and one connection per author.

import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import * as Y from 'yjs';

import { Connection, type Gateway } from './connection.ts';

interface Trace {
  numAgents?: number;
  txns: { agent?: number; parents?: number[]; patches: [at: number, deleted: number, inserted: string][] }[];
}

/** The number of updates between two waits for an acknowledgement. */
const WINDOW_COUNT = 2000;

export async function replay(gateways: Gateway[], document: string, path: string): Promise<object> {
  const { numAgents = 1, txns } = JSON.parse(gunzipSync(readFileSync(path)).toString()) as Trace;
  // Traces count code points and Yjs counts UTF-16 code units, which is the same below U+10000.
  if (
    txns.some(({ patches }) => patches.some(([, , inserted]) => /[\u{10000}-\u{10ffff}]/u.test(inserted)))
  ) {
    throw new Error(`${path} has characters beyond U+FFFF, whose positions this replay does not convert`);
  }
  const authors = await Promise.all(
    Array.from({ length: numAgents }, (_, agent) =>
      Connection.open(gateways[agent % gateways.length], document),
    ),
  );
  // Yjs orders concurrent insertions at one place by client id, and the final text of `friendsforever`
  // needs them in the order of the authors.
  authors.sort((a, b) => a.doc.clientID - b.doc.clientID);
  const settle = (): Promise<unknown> => Promise.all(authors.map((author) => author.settle()));
  const known = authors.map(() => new Set<number>());
  const updates: (Uint8Array | undefined)[] = [];
  const start = performance.now();
  for (const [index, { agent = 0, parents = [], patches }] of txns.entries()) {
    const author = authors[agent];
    // Positions refer to the text that the author saw, so the author gets exactly the transaction's ancestors.
    for (const ancestor of learn(known[agent], parents, txns)) {
      const update = updates[ancestor];
      if (update) Y.applyUpdate(author.doc, update);
    }
    known[agent].add(index);
    updates[index] = author.edit(() => {
      for (const [at, deleted, inserted] of patches) {
        author.text.delete(at, deleted);
        author.text.insert(at, inserted);
      }
    });
    if (index % WINDOW_COUNT === WINDOW_COUNT - 1) await settle();
  }
  await settle();
  return { authors: numAgents, edits: txns.length, seconds: (performance.now() - start) / 1000 };
}

/** Adds `parents` and their ancestors to `known`, and returns those that are new, oldest first. */
function learn(known: Set<number>, parents: number[], txns: Trace['txns']): number[] {
  const [added, waiting]: number[][] = [[], [...parents]];
  for (const index of waiting) {
    if (known.has(index)) continue;
    known.add(index);
    added.push(index);
    waiting.push(...(txns[index].parents ?? []));
  }
  return added.sort((a, b) => a - b);
}
