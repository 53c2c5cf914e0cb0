import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import type { Cluster } from './cluster';
import { findFreePorts } from './ports';

const MANUAL = readFileSync(join(import.meta.dirname, '../../../../docs/operations/proxy.md'), 'utf8');

/** Debian's nginx on loopback, configured as the manual says. Browsers must accept its self-signed certificate. */
export class Nginx {
  readonly address: string;
  readonly #port: number;
  readonly #directory = mkdtempSync(join(tmpdir(), 'cloudsync-nginx-'));
  #process: ChildProcess | undefined;

  private constructor(port: number) {
    this.#port = port;
    this.address = `https://127.0.0.1:${port}`;
  }

  /** Chooses the address, which the node must know before it starts. */
  static async prepare(): Promise<Nginx> {
    return new Nginx(await findFreePorts(1));
  }

  /** The manual's settings for the node. Its listeners are overridden by the test's options. */
  get settings(): string {
    return exampleIn('toml').replace('https://files.example.org', this.address);
  }

  /** `change` edits the manual's example. */
  async start({ address, s3Address }: Cluster, change = (site: string) => site) {
    const cwd = this.#directory;
    const run = (command: string, words: string[]) => promisify(execFile)(command, words, { cwd });
    // The package is only unpacked, since installing it would start a server.
    await run('apt-get', ['download', 'nginx']);
    await run('dpkg', ['--extract', ...readdirSync(cwd), 'package']);
    const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout files.key';
    await run('openssl', `req -x509 ${key} -subj /CN=127.0.0.1 -out files.pem`.split(' '));
    const site = change(exampleIn('nginx'))
      .replace('listen 443', `listen 127.0.0.1:${this.#port}`)
      .replaceAll('/etc/cloudsync', cwd)
      .replace('http://127.0.0.1:7490', address)
      .replace('http://127.0.0.1:7480', s3Address);
    if (!site.includes(`listen 127.0.0.1:`) || !site.includes(address))
      throw new Error('the example has changed');
    const paths = ['client_body', 'proxy', 'fastcgi', 'scgi', 'uwsgi'].map(
      (kind) => `${kind}_temp_path ${kind};`,
    );
    const main = 'daemon off; master_process off; pid nginx.pid; events {}';
    writeFileSync(join(cwd, 'nginx.conf'), `${main} http { access_log off; ${paths.join('')} ${site} }`);
    const words = ['-p', cwd, '-c', 'nginx.conf', '-e', 'stderr'];
    this.#process = spawn(join(cwd, 'package/usr/sbin/nginx'), words, {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    await vi.waitUntil(() => this.#isListening(), { timeout: 30_000 });
  }

  async remove() {
    if (this.#process?.kill('SIGKILL')) await once(this.#process, 'close');
    rmSync(this.#directory, { recursive: true });
  }

  async #isListening(): Promise<boolean> {
    const socket = connect(this.#port, '127.0.0.1');
    const [{ status }] = await Promise.allSettled([once(socket, 'connect')]);
    socket.destroy();
    return status === 'fulfilled';
  }
}

function exampleIn(language: string): string {
  const example = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(MANUAL)?.[1];
  if (example === undefined) throw new Error(`the manual has no example for ${language}`);
  return example;
}
