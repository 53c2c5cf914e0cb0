// Hocuspocus with its SQLite extension and its default settings: `hocuspocus.ts PORT DATABASE`.

import { SQLite } from '@hocuspocus/extension-sqlite';
import { Server } from '@hocuspocus/server';

const [port, database] = process.argv.slice(2);
await new Server({
  address: '127.0.0.1',
  port: Number(port),
  extensions: [new SQLite({ database })],
}).listen();
