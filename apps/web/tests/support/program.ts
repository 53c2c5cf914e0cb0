import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** These would point the program at the developer's own cluster, proxy or desktop. */
const FOREIGN_VARIABLES = /^(CLOUDSYNC|XDG|DBUS)_|_PROXY$/i;

/** The `cloudsync` binary, with a directory of its own for all that it stores. */
export class Program {
  constructor(
    readonly binary: string,
    readonly directory: string,
    readonly variables: Record<string, string> = {},
  ) {}

  /** Runs a command that must succeed, and returns its output. */
  async run(words: readonly string[], input = ''): Promise<string> {
    const running = promisify(execFile)(this.binary, words, this.#surroundings());
    if (input !== '') running.child.stdin?.write(input);
    running.child.stdin?.end();
    return (await running).stdout;
  }

  spawn(words: readonly string[], variables: Record<string, string>) {
    return spawn(this.binary, words, this.#surroundings(variables));
  }

  #surroundings(variables: Record<string, string> = {}) {
    const inherited = Object.entries(process.env).filter(([name]) => !FOREIGN_VARIABLES.test(name));
    const homes = ['CONFIG', 'STATE', 'CACHE'].map(
      (kind) => [`XDG_${kind}_HOME`, join(this.directory, kind.toLowerCase())] as const,
    );
    return {
      cwd: this.directory,
      env: { ...Object.fromEntries([...inherited, ...homes]), ...this.variables, ...variables },
    };
  }
}
