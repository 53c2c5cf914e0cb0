import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Api } from './api';
import { PASSWORD } from './browser';
import { findFreePorts } from './ports';
import { Program } from './program';

/** The only push service that the server accepts. The name is reserved, so no message can leave. */
export const PUSH_SERVICE = 'push.invalid';

/** What a test needs to use a server, also from another process. */
export interface Access {
  binary: string;
  directory: string;
  address: string;
  s3Address: string;
  adminCookie: string;
}

/** A `cloudsync up` process with its own data and ports. */
export class Server {
  readonly #program: Program;
  readonly #port: number;
  readonly #options: readonly string[];
  #process: ChildProcess | undefined;
  #output = '';
  #adminCookie = '';

  private constructor(program: Program, port: number, options: readonly string[]) {
    this.#program = program;
    this.#port = port;
    this.#options = options;
  }

  /** Starts a new cluster, and signs its first administrator in. */
  static async create(binary: string, options: readonly string[] = []): Promise<Server> {
    const program = new Program(binary, mkdtempSync(join(tmpdir(), 'cloudsync-node-')));
    // A node takes three consecutive ports. The web app and S3 get the next two.
    const server = new Server(program, await findFreePorts(5), options);
    try {
      await server.start();
      const [, login = '', first = ''] =
        /sign in as (\S+) with the password (\S+)/.exec(server.#output) ?? [];
      const admin = await Api.signIn(server.access.address, login, first);
      await admin.post('/password', { old: first, new: PASSWORD });
      server.#adminCookie = admin.cookie;
      return server;
    } catch (error) {
      await server.remove();
      throw error;
    }
  }

  get access(): Access {
    const { binary, directory } = this.#program;
    const [address, s3Address] = [`http://${this.#listener(3)}`, `http://${this.#listener(4)}`];
    return { binary, directory, address, s3Address, adminCookie: this.#adminCookie };
  }

  /** Waits until the node serves. After `stop`, it has the same data and addresses. */
  start(): Promise<void> {
    const listeners = ['--listen', this.#listener(0), '--web', this.#listener(3), '--s3', this.#listener(4)];
    const child = this.#program.spawn(['up', ...listeners, ...this.#options], {
      CLOUDSYNC_WEB__PUSH_SERVICES: PUSH_SERVICE,
    });
    this.#process = child;
    const start = this.#output.length;
    return new Promise((resolve, reject) => {
      const read = (text: string) => {
        this.#output += text;
        if (this.#output.includes('Ctrl-C stops it', start)) resolve();
      };
      for (const stream of [child.stdout, child.stderr]) stream.setEncoding('utf8').on('data', read);
      child.on('error', reject).on('close', () => {
        this.#process = undefined;
        reject(new Error(`the node did not start:\n${this.#output}`));
      });
    });
  }

  async stop(signal: NodeJS.Signals = 'SIGTERM') {
    if (this.#process?.kill(signal)) await once(this.#process, 'close');
  }

  /** Ends the node and deletes its data. Fails if it has panicked. */
  async remove() {
    await this.stop('SIGKILL');
    writeFileSync(join(this.#program.directory, 'node.log'), this.#output);
    if (!process.env['KEEP_WORK']) rmSync(this.#program.directory, { recursive: true });
    if (this.#output.includes('panicked at')) throw new Error(`the node panicked:\n${this.#output}`);
  }

  #listener(offset: number): string {
    return `127.0.0.1:${this.#port + offset}`;
  }
}
