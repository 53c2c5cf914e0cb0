import { execFileSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { PASSWORD } from './browser';
import type { Person } from './cluster';
import { Program } from './program';
import { cluster, page } from './stage';

const ROOT = join(import.meta.dirname, '../../../..');

/** A user's computer with the desktop client, a home of its own, and a browser that only notes addresses. */
export class Computer {
  readonly home = mkdtempSync(join(tmpdir(), 'cloudsync-home-'));
  readonly folder = join(this.home, 'CloudSync');
  readonly credentials = join(this.home, 'config/cloudsync/signed-in.cred');
  readonly program: Program;
  #daemon: ChildProcess | undefined;
  #log = '';

  /** It lasts until the test ends. */
  constructor() {
    const binary = execFileSync(join(ROOT, 'tools/binary.sh'), ['cloudsync-desktop']).toString().trim();
    const browser = join(this.home, 'browser');
    writeFileSync(browser, '#!/bin/sh\necho "$1" >>"$HOME/opened"\n', { mode: 0o755 });
    const variables = { HOME: this.home, BROWSER: browser, DISPLAY: '', WAYLAND_DISPLAY: '' };
    this.program = new Program(resolve(ROOT, binary), this.home, variables);
    onTestFinished(async () => {
      if (this.#daemon?.kill('SIGKILL')) await once(this.#daemon, 'close');
      rmSync(this.home, { recursive: true });
      expect(this.#log).not.toContain('panicked at');
    });
  }

  /** One that has signed in on the command line, and has synced all of a person's files once. */
  static async syncing({ login }: Person): Promise<Computer> {
    const computer = new Computer();
    const words = ['login', login, '--device', 'laptop', '--cluster', cluster.address, '--password-stdin'];
    await computer.program.run(words, PASSWORD);
    await computer.sync('--once', computer.folder);
    return computer;
  }

  sync(...words: string[]): Promise<string> {
    return this.program.run(['sync', ...words]);
  }

  /** Starts the daemon, and shows its page in the test's window. */
  async openApp() {
    const daemon = (this.#daemon = this.program.spawn(['sync', 'daemon', '--wait-for-sign-in'], {}));
    daemon.stderr.setEncoding('utf8').on('data', (text: string) => (this.#log += text));
    await expect.poll(() => this.#log).toContain('sync is running');
    const { url } = JSON.parse(await this.sync('-o', 'json', 'app')) as { url: string };
    await page.goto(url);
  }

  get exitCode(): number | null | undefined {
    return this.#daemon?.exitCode;
  }

  /** The latest address that the client has opened in its browser. */
  get opened(): string | undefined {
    const path = join(this.home, 'opened');
    return existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n').at(-1) : undefined;
  }

  has(path: string): boolean {
    return existsSync(join(this.folder, path));
  }

  read(path: string): string {
    return readFileSync(join(this.folder, path), 'utf8');
  }

  write(path: string, content: string | Buffer) {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), content);
  }
}
