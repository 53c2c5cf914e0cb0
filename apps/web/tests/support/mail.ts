import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { expect } from 'vitest';

export interface Mail {
  to: string;
  text: string;
  /** The address with a secret in it. */
  link: URL;
}

/** An SMTP server on loopback that keeps what it receives. */
export class Mailbox {
  readonly unread: Mail[] = [];
  /** Makes it refuse every recipient. */
  isRefusing = false;
  readonly #server = createServer((socket) => this.#serve(socket)).unref();

  static async start(): Promise<Mailbox> {
    const mailbox = new Mailbox();
    await once(mailbox.#server.listen(0, '127.0.0.1'), 'listening');
    return mailbox;
  }

  /** The table of a node's configuration that sends its mail here. */
  get settings(): string {
    const { port } = this.#server.address() as AddressInfo;
    return `[mail]\nserver = "smtp://127.0.0.1:${port}"\nfrom = "Files <files@example.org>"\n`;
  }

  /** Waits for the oldest unread mail to an address. */
  async next(address: string): Promise<Mail> {
    const find = () => this.unread.findIndex(({ to }) => to === address);
    await expect.poll(find, { message: `a mail to ${address}` }).not.toBe(-1);
    return this.unread.splice(find(), 1)[0] as Mail;
  }

  stop() {
    this.#server.close();
  }

  #serve(socket: Socket) {
    const reply = (line: string) => void socket.write(`${line}\r\n`);
    let to = '';
    let message: string[] | undefined;
    const receive = (line: string) => {
      if (message !== undefined && line !== '.') message.push(line.replace(/^\./, ''));
      else if (message !== undefined) {
        this.unread.push(parse(to, message.join('\n')));
        message = undefined;
        reply('250 Kept');
      } else if (line.startsWith('RCPT')) {
        to = /<(.*)>/.exec(line)?.[1] ?? '';
        reply(this.isRefusing ? '550 No such mailbox' : '250 OK');
      } else if (line === 'DATA') {
        message = [];
        reply('354 Go on');
      } else reply(line === 'QUIT' ? '221 Bye' : '250 OK');
    };
    // The node is killed with its connections open.
    createInterface({ input: socket, crlfDelay: Infinity })
      .on('line', receive)
      .on('error', () => socket.destroy());
    reply('220 localhost');
  }
}

function parse(to: string, message: string): Mail {
  const at = message.indexOf('\n\n');
  const encoding = /^Content-Transfer-Encoding: (\S+)/im.exec(message.slice(0, at))?.[1];
  const text = decode(message.slice(at + 2), encoding);
  return { to, text, link: new URL(/https?:\S+#\S+/.exec(text)?.[0] ?? 'about:blank') };
}

function decode(body: string, encoding: string | undefined): string {
  if (encoding === 'base64') return Buffer.from(body, 'base64').toString();
  if (encoding !== 'quoted-printable') return body;
  return decodeURIComponent(body.replaceAll('=\n', '').replaceAll('%', '%25').replaceAll('=', '%'));
}
