import type { Page } from 'playwright-core';
import type { Device, Devices, Problem, Session } from '../../src/api/schema';

export const API = '/api/v1';

type Query = Record<string, string | number | undefined>;

/** Gives a test's own session a device name that differs from the browser's. */
const PHONE = 'Mozilla/5.0 (iPhone) Safari/604.1';

/** A session outside the browser, for preparing and inspecting state. A refused request throws. */
export class Api {
  constructor(
    readonly address: string,
    readonly cookie: string,
  ) {}

  static async signIn(address: string, login: string, password: string, code?: string): Promise<Api> {
    const response = await new Api(address, '').send(
      'POST',
      '/session',
      JSON.stringify({ login, password, code }),
      {
        'Content-Type': 'application/json',
        'User-Agent': PHONE,
      },
    );
    return new Api(address, response.headers.getSetCookie()[0]?.split(';')[0] ?? '');
  }

  /** The session that a page has now. */
  static async of(page: Page): Promise<Api> {
    const { origin } = new URL(page.url());
    const cookies = await page.context().cookies(origin);
    return new Api(origin, cookies.map(({ name, value }) => `${name}=${value}`).join('; '));
  }

  /** Signs a page in with this session. */
  async lendTo(page: Page) {
    const [, name = '', value = ''] = /^(.*?)=(.*)$/.exec(this.cookie) ?? [];
    await page.context().addCookies([{ name, value, url: this.address }]);
  }

  async send(method: string, path: string, body?: Buffer | string, headers: Record<string, string> = {}) {
    const response = await fetch(this.address + API + path, {
      method,
      headers: { Cookie: this.cookie, ...headers },
      body: typeof body === 'object' ? new Uint8Array(body) : body,
    });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response;
  }

  async get<T>(path: string, query: Query = {}): Promise<T> {
    return (await (await this.send('GET', withQuery(path, query))).json()) as T;
  }

  async post<T>(path: string, json: object = {}): Promise<T> {
    const response = await this.send('POST', path, JSON.stringify(json), {
      'Content-Type': 'application/json',
    });
    return (response.status === 204 ? undefined : await response.json()) as T;
  }

  session(): Promise<Session> {
    return this.get('/session');
  }

  async devices(): Promise<Device[]> {
    return (await this.get<Devices>('/devices')).devices;
  }
}

export function withQuery(path: string, query: Query): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}=${encodeURIComponent(value)}`],
  );
  return `${path}?${pairs.join('&')}`;
}

/** The answer to a batch, which has the status 200 even if some of it was refused. */
export interface Results {
  results: { problem?: Problem | null }[];
}

export function requireAll({ results }: Results) {
  for (const { problem } of results) if (problem) throw new Error(problem.detail);
}
