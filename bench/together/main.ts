// The load generator of bench/drivers/together.py: `main.ts COMMAND GATEWAYS ARGUMENTS…`, all but the first in JSON.
//
// It prints one line of JSON, and then keeps its connections until it is ended, so that memory can be measured.

import { Connection, type Gateway } from './connection.ts';
import { replay } from './replay.ts';
import { type } from './typing.ts';

/** What a new editor gets: the text, and how many of its characters each client has typed. */
async function read(gateways: Gateway[], document: string): Promise<object> {
  const start = performance.now();
  const { doc, text } = await Connection.open(gateways[0], document);
  const ms = performance.now() - start;
  const typed: Record<number, number> = {};
  for (const [client, parts] of doc.store.clients) {
    typed[client] = parts.reduce((sum, part) => sum + (part.deleted ? 0 : part.length), 0);
  }
  return { text: text.toString(), typed, ms };
}

const commands: Record<string, (...values: never[]) => Promise<object>> = { read, replay, type };
const [command, ...values] = process.argv.slice(2);
console.log(JSON.stringify(await commands[command](...values.map((value) => JSON.parse(value) as never))));
