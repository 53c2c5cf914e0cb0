import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:net';

/** The first of `count` consecutive loopback ports that are free for TCP and UDP. */
export async function findFreePorts(count: number): Promise<number> {
  for (;;) {
    // Below the range from which the kernel assigns ports to other sockets.
    const first = randomInt(10_000, 32_000);
    const found = await Promise.all(Array.from({ length: count }, (_, offset) => isFree(first + offset)));
    if (found.every(Boolean)) return first;
  }
}

async function isFree(port: number): Promise<boolean> {
  const sockets = [createServer().listen(port, '127.0.0.1'), createSocket('udp4').bind(port, '127.0.0.1')];
  const bound = await Promise.allSettled(sockets.map((socket) => once(socket, 'listening')));
  await Promise.all(sockets.map((socket) => once(socket.close(), 'close')));
  return bound.every(({ status }) => status === 'fulfilled');
}
