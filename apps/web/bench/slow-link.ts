import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

const ROUND_TRIP_MS = 150;
const BYTES_PER_MS = 1.6e6 / 8 / 1000;
const PACKET_SIZE = 1400;

/**
 * A mobile connection to a local server. Unlike the browser's own throttling, it also slows the service worker and
 * WebSockets, and counts every byte above TCP.
 */
export class SlowLink {
  /** In both directions. */
  bytes = 0;
  readonly #sockets = new Set<Socket>();
  readonly #server;
  /** When each direction has sent all that it was given. */
  readonly #freeAt = { up: 0, down: 0 };

  private constructor(port: number) {
    this.#server = createServer({ noDelay: true }, (browser) => {
      const server = connect({ port, host: '127.0.0.1', noDelay: true });
      // The handshake takes one round trip.
      this.#carry(browser, server, 'up', performance.now() + ROUND_TRIP_MS);
      this.#carry(server, browser, 'down', 0);
    });
  }

  static async to(address: string): Promise<SlowLink> {
    const link = new SlowLink(Number(new URL(address).port));
    await once(link.#server.listen(0, '127.0.0.1'), 'listening');
    return link;
  }

  get address(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close() {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #carry(from: Socket, to: Socket, direction: 'up' | 'down', openAt: number) {
    let delivered = Promise.resolve();
    const send = (size: number, deliver: () => unknown) => {
      this.bytes += size;
      this.#freeAt[direction] = Math.max(this.#freeAt[direction], performance.now()) + size / BYTES_PER_MS;
      const due = Math.max(this.#freeAt[direction], openAt) + ROUND_TRIP_MS / 2;
      delivered = delivered.then(async () => {
        if (due > performance.now()) await new Promise((done) => setTimeout(done, due - performance.now()));
        deliver();
      });
    };
    this.#sockets.add(from);
    from.on('data', (data: Buffer) => {
      for (let at = 0; at < data.length; at += PACKET_SIZE) {
        const packet = data.subarray(at, at + PACKET_SIZE);
        send(packet.length, () => to.writable && to.write(packet));
      }
    });
    from.on('error', () => undefined).on('close', () => send(0, () => to.end()));
  }
}
