import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { WebSocketServer, type WebSocket } from 'ws';
import type { LinkUse, LinkRole } from '../../src/api/types';
import { answer } from './handlers';
import { servePage } from './page';
import { Refusal, type Code } from './refusal';
import { Space } from './space';
import type { Upload } from './uploads';

export interface Person {
  login: string;
  name: string;
  email?: string;
  password: string;
  isTemporary: boolean;
  code?: string;
  /** Unused recovery codes. */
  recovery?: string[];
  isAdmin?: boolean;
  home: Space;
}

export interface Link {
  id: string;
  token: string;
  space: Space;
  names: string[];
  role: LinkRole;
  password: string | undefined;
  created: number;
  expires: number | null;
  by: string;
  download_limit: number | null;
  download_count: number;
  uses: LinkUse[];
}

export interface Listener {
  socket: WebSocket;
  login: string;
  /** The link that they connected through. */
  link: Link | undefined;
  watch: { id: string; ns: string; path: string }[];
}

/**
 * An in-memory fake of the API for UI tests, which can be made to fail requests or go offline.
 * `tests/e2e/test_web_app.py` covers the real cluster.
 */
export class Cluster {
  people = new Map<string, Person>();
  spaces = new Map<string, Space>();
  links: Link[] = [];
  /** Signed-in users by cookie. */
  sessions = new Map<string, string>();
  listeners = new Set<Listener>();
  /** Large uploads in progress. */
  uploads = new Map<string, Upload>();
  /** The request log: `PUT /content /a`. */
  requestLog: string[] = [];
  address = '';
  /** The percentage that searches report as indexed. */
  indexing: number | null = null;

  /** Upload bytes received. */
  received = 0;

  #refusals: [string, Code, string][] = [];
  /** Serializes requests per URL, so that in-flight upload data lands before the next request is handled. */
  #turns = new Map<string, Promise<void>>();
  #stalls: { what: string; size: number; hasStalled: () => void }[] = [];
  #server: Server | undefined;

  /** Fails the next matching request: `refuse('PUT /content /a', 'no_room')`. */
  refuse(what: string, code: Code, detail = `refused: ${code}`) {
    this.#refusals.push([what, code, detail]);
  }

  /** Throws any error queued for this request. */
  check(what: string) {
    const at = this.#refusals.findIndex(([refused]) => what.startsWith(refused));
    const [refusal] = at < 0 ? [] : this.#refusals.splice(at, 1);
    if (refusal !== undefined) throw new Refusal(refusal[1], refusal[2]);
  }

  /**
   * Stalls the next matching request after about `size` bytes, without responding. Resolves once they have
   * arrived.
   */
  stall(what: string, size: number): Promise<void> {
    return new Promise((hasStalled) => this.#stalls.push({ what, size, hasStalled }));
  }

  addPerson(login: string, name: string, more: Partial<Person> = {}): Person {
    const home = this.addSpace(`~${login}`, login);
    const person = { login, name, password: 'secret', isTemporary: false, home, ...more };
    this.people.set(login, person);
    return person;
  }

  addSpace(name: string, owner: string): Space {
    const space = new Space(name, owner);
    this.spaces.set(space.id, space);
    return space;
  }

  /** Notifies watchers of a change. */
  changed(space: Space) {
    space.seq += 1;
    for (const listener of this.listeners) this.notify(listener, space);
  }

  notify(listener: Listener, only?: Space) {
    const { login, link } = listener;
    for (const { id, ns, path } of listener.watch) {
      const top = link?.space ?? (ns === 'home' ? this.people.get(login)?.home : this.spaces.get(ns));
      const names = [...(link?.names ?? []), ...path.split('/').filter((name) => name !== '')];
      const { space, node } = top?.find(names) ?? {};
      const hasAccess = link === undefined ? space?.roleOf(login) !== undefined : this.links.includes(link);
      const isAllowed = hasAccess && node !== undefined;
      if (only !== undefined && space !== only && isAllowed) continue;
      listener.socket.send(JSON.stringify(isAllowed ? { id, seq: space?.seq } : { id, code: 'denied' }));
    }
  }

  /** Starts listening, on the previous port after a restart. */
  async start() {
    const server = createServer((request, response) => {
      const address = request.url ?? '';
      const before = address.includes('/uploads/') ? this.#turns.get(address) : undefined;
      const turn = (before ?? Promise.resolve()).then(() => this.#serve(request, response));
      this.#turns.set(address, turn);
    });
    const sockets = new WebSocketServer({ server });
    sockets.on('connection', (socket, request) => {
      const token = /\/link\/([^/]+)\/live/.exec(request.url ?? '')?.[1];
      const link = this.links.find((each) => each.token === token);
      const listener: Listener = { socket, login: this.loginOf(request) ?? '', link, watch: [] };
      this.listeners.add(listener);
      socket.on('close', () => this.listeners.delete(listener));
      socket.on('message', (text: Buffer) => {
        listener.watch = (JSON.parse(text.toString()) as Pick<Listener, 'watch'>).watch;
        this.notify(listener);
      });
    });
    const port = this.address === '' ? 0 : Number(new URL(this.address).port);
    await new Promise<void>((done) => server.listen(port, '127.0.0.1', done));
    this.address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    this.#server = server;
  }

  async stop() {
    for (const { socket } of this.listeners) socket.terminate();
    this.#server?.closeAllConnections();
    await new Promise((done) => this.#server?.close(done));
  }

  loginOf(request: IncomingMessage): string | undefined {
    const cookie = /session=(\w+)/.exec(request.headers.cookie ?? '')?.[1];
    return this.sessions.get(cookie ?? '');
  }

  async #serve(request: IncomingMessage, response: ServerResponse) {
    const url = new URL(request.url ?? '/', this.address);
    if (!url.pathname.startsWith('/api/v1')) return servePage(url.pathname, response);
    const path = url.pathname.slice('/api/v1'.length);
    const what = `${request.method ?? ''} ${path}`;
    const body = await this.#read(request, what);
    if (body === undefined) return;
    const where = `${what} ${url.searchParams.get('path') ?? ''}`;
    this.requestLog.push(where);
    try {
      this.check(where);
      answer(this, { request, what, path, query: url.searchParams, body }, response);
    } catch (error) {
      const refusal = error instanceof Refusal ? error : new Refusal('unavailable', String(error));
      response.writeHead(refusal.document.status, { 'Content-Type': 'application/problem+json' });
      response.end(JSON.stringify(refusal.document));
    }
  }
  /** Reads the request body. If the connection drops, only large uploads keep their partial data. */
  async #read(request: IncomingMessage, what: string): Promise<Buffer | undefined> {
    const at = this.#stalls.findIndex((each) => what.startsWith(each.what));
    const [stall] = at < 0 ? [] : this.#stalls.splice(at, 1);
    const ended = stall && new Promise((done) => request.socket.once('close', done));
    const pieces: Buffer[] = [];
    let size = 0;
    try {
      for await (const piece of request as AsyncIterable<Buffer>) {
        if (stall !== undefined && size >= stall.size) continue;
        pieces.push(piece);
        size += piece.length;
        if (stall !== undefined && size >= stall.size) stall.hasStalled();
      }
    } catch {
      // The connection dropped.
    }
    await ended;
    const isLarge = what.startsWith('PATCH');
    if (isLarge) this.received += size;
    return isLarge || (request.complete && stall === undefined) ? Buffer.concat(pieces) : undefined;
  }
}
