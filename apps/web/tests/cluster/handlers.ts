import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Change, LinkRole, Outcome, Role } from '../../src/api/types';
import { answerAccount } from './account';
import { answerAdministration } from './administration';
import type { Cluster, Link, Person } from './cluster';
import { serveContent, storeContent } from './content';
import { answerPast } from './history';
import { answerUsage } from './usage';
import { Refusal } from './refusal';
import { answerSearch, serveThumbnail } from './search';
import { describe, nextId, totals, type Node, type Space } from './space';
import { answerUploads } from './uploads';

export interface ApiRequest {
  request: IncomingMessage;
  /** Method and path: `GET /entries`. */
  what: string;
  path: string;
  query: URLSearchParams;
  body: Buffer;
}

/** A request offered to the handlers in other files. */
export interface HandlerRequest extends Pick<ApiRequest, 'what' | 'path' | 'query' | 'request'> {
  tree: (ns: string | null | undefined) => Space;
  json: () => Record<string, unknown>;
}
export type HandlerResult = { json: unknown } | undefined;

/** The caller, and the namespace and root that their paths are relative to. */
export interface Guest {
  login: string;
  role: Role | undefined;
  tree: (ns: string | null | undefined) => Space;
  basePath: readonly string[];
}

const split = (path: string | null | undefined) => (path ?? '/').split('/').filter((name) => name !== '');

export function answer(cluster: Cluster, call: ApiRequest, response: ServerResponse): void {
  const reply = (json: unknown, headers: Record<string, string> = {}) => {
    response.writeHead(json === undefined ? 204 : 200, { 'Content-Type': 'application/json', ...headers });
    response.end(json === undefined ? undefined : JSON.stringify(json));
  };
  const json = () => JSON.parse(call.body.toString()) as Record<string, unknown>;
  if (call.what === 'GET /sign-in') return reply({ provider: false });
  if (call.what === 'POST /session') return signIn(cluster, json(), reply);
  const [, start, token = '', ...verbs] = call.path.split('/');
  const verb = verbs.length === 0 ? undefined : verbs.join('/');
  if (start === 'link') return answerGuest(cluster, call, token, verb, reply, response);

  const login = cluster.loginOf(call.request);
  const person = cluster.people.get(login ?? '');
  if (person === undefined) throw new Refusal('sign_in_needed', 'sign in to see this');
  const tree = (ns: string | null | undefined) => {
    const space = ns === null || ns === undefined || ns === 'home' ? person.home : cluster.spaces.get(ns);
    if (space?.roleOf(person.login) === undefined) throw new Refusal('denied', 'ask its owner for access');
    return space;
  };
  const guest: Guest = { login: person.login, role: undefined, tree, basePath: [] };
  if (answerFiles(cluster, guest, call, call.what, reply, response)) return;
  reply(answerPerson(cluster, person, tree, call, json));
}

type Reply = (json: unknown, headers?: Record<string, string>) => void;

function signIn(cluster: Cluster, payload: Record<string, unknown>, reply: Reply) {
  const person = cluster.people.get(String(payload['login']));
  if (person === undefined || person.password !== payload['password'])
    throw new Refusal('wrong_password', 'wrong name or password');
  if (person.code !== undefined && payload['code'] !== person.code)
    throw new Refusal('code_needed', 'a code is needed');
  const cookie = randomBytes(8).toString('hex');
  cluster.sessions.set(cookie, person.login);
  reply(session(person), { 'Set-Cookie': `session=${cookie}; Path=/; HttpOnly; SameSite=Lax` });
}

function session({ login, name, email = '', home, isTemporary, isAdmin = false, code, recovery }: Person) {
  const { bytes } = totals(home.root);
  return {
    login,
    name,
    email,
    home: home.id,
    is_temporary: isTemporary,
    used: bytes,
    quota: 5e9,
    is_admin: isAdmin,
    has_codes: code !== undefined,
    recovery_count: recovery?.length ?? 0,
  };
}

function answerPerson(
  cluster: Cluster,
  person: Person,
  tree: Guest['tree'],
  { what, query, request, path }: ApiRequest,
  json: () => Record<string, unknown>,
): unknown {
  const { login } = person;
  switch (what) {
    case 'GET /session':
      return session(person);
    case 'DELETE /session':
      cluster.sessions.delete(/session=(\w+)/.exec(request.headers.cookie ?? '')?.[1] ?? '');
      return undefined;
    case 'POST /password':
      if (json()['old'] !== person.password) throw new Refusal('wrong_password', 'the old password is wrong');
      Object.assign(person, { password: json()['new'], isTemporary: false });
      return undefined;
    case 'GET /shared': {
      const reached = [...cluster.spaces.values()].filter((space) => space.grants.has(login));
      return {
        namespaces: reached.map((space) => {
          return { ns: space.id, name: space.name, owner: space.owner, role: space.roleOf(login) };
        }),
      };
    }
    case 'POST /shares': {
      const payload = json() as { ns?: string; path: string };
      const names = split(payload.path);
      const { folder, name } = tree(payload.ns).folderOf(names);
      const node = folder.children.get(name);
      if (node === undefined) throw new Refusal('not_found', `${name} does not exist`);
      if (node.space === undefined) {
        node.space = cluster.addSpace(name, login);
        node.space.root = { ...node };
      }
      return { ns: node.space.id };
    }
    case 'GET /access': {
      const space = tree(query.get('ns'));
      return { owner: space.owner, grants: [...space.grants.values()], closed: null };
    }
    case 'POST /access': {
      const payload = json() as { ns: string; changes: { who: string; role: Role | null }[] };
      const space = tree(payload.ns);
      const results = payload.changes.map(({ who, role }) => {
        if (!cluster.people.has(who)) {
          return { ok: false, problem: new Refusal('not_found', `there is no ${who}`).document };
        }
        if (role === null) space.grants.delete(who);
        else space.grants.set(who, { who, role, since: Date.now(), until: null });
        return { ok: true };
      });
      cluster.changed(space);
      return { results, sessions: 0 };
    }
    case 'POST /invitations': {
      const login = String(json()['email']);
      cluster.addPerson(login, '', { password: 'invited', isTemporary: true });
      return { login, url: `${cluster.address}/join#${login}:invited`, is_sent: false };
    }
    case 'GET /links': {
      const names = split(query.get('path')).join('/');
      const links = cluster.links.filter((link) => link.names.join('/') === names && link.by === login);
      return { links: links.map((link) => ({ ...link, has_password: link.password !== undefined })) };
    }
    case 'POST /links': {
      const payload = json() as {
        ns?: string;
        path: string;
        role: LinkRole;
        password?: string;
        valid_ms?: number;
        download_limit?: number;
      };
      const { ns, path, role, password, valid_ms, download_limit = null } = payload;
      const token = randomBytes(12).toString('base64url');
      const expires = valid_ms === undefined ? null : Date.now() + valid_ms;
      const link: Link = {
        id: nextId(),
        token,
        space: tree(ns),
        names: split(path),
        role,
        password,
        expires,
        created: Date.now(),
        by: login,
        download_limit,
        download_count: 0,
        uses: [],
      };
      cluster.links.push(link);
      return { id: link.id, url: `/s/${token}` };
    }
    default:
      if (what.startsWith('GET /links/')) {
        return { uses: cluster.links.find(({ id }) => id === path.split('/').at(-1))?.uses ?? [] };
      }
      if (!what.startsWith('DELETE /links/')) {
        for (const answer of [answerPast, answerAccount, answerAdministration, answerUsage, answerSearch]) {
          const answered = answer(cluster, person, { what, path, query, request, tree, json });
          if (answered !== undefined) return answered.json;
        }
        throw new Refusal('not_found', `there is nothing at ${path}`);
      }
      cluster.links = cluster.links.filter(({ id }) => id !== path.split('/').at(-1));
      for (const listener of cluster.listeners) if (listener.link) cluster.notify(listener);
      return undefined;
  }
}

/** Handles requests made through a share link. */
function answerGuest(
  cluster: Cluster,
  call: ApiRequest,
  token: string,
  verb: string | undefined,
  reply: Reply,
  response: ServerResponse,
): void {
  const link = cluster.links.find((each) => each.token === token);
  if (link === undefined) throw new Refusal('not_found', 'this link has expired or does not exist');
  const method = call.request.method ?? '';
  if (method === 'POST' && verb === undefined) {
    const { password } = JSON.parse(call.body.toString()) as { password: string };
    if (password !== link.password)
      throw new Refusal('wrong_password', 'that is not the password of this link');
    return reply(undefined, { 'Set-Cookie': `link-${link.id}=open; Path=/; HttpOnly` });
  }
  const isOpen = link.password === undefined || call.request.headers.cookie?.includes(`link-${link.id}=open`);
  if (!isOpen) throw new Refusal('wrong_password', 'this link has a password');
  const node = link.space.mustFind(link.names);
  if (verb === undefined) {
    return reply({ name: link.names.at(-1) ?? '', kind: node.kind, role: link.role, owner: link.by });
  }
  if (method === 'GET' && (verb === 'content' || verb === 'zip')) {
    if (link.download_count === link.download_limit)
      throw new Refusal('denied', 'this link has reached its download limit');
    link.download_count += 1;
    const path = call.query.get('path') ?? '/';
    link.uses.unshift({ time: Date.now(), action: 'download', path, from: '127.0.0.1' });
  }
  const guest: Guest = { login: 'a guest', role: link.role, tree: () => link.space, basePath: link.names };
  const isKnown = answerFiles(cluster, guest, call, `${method} /${verb}`, reply, response);
  if (!isKnown) throw new Refusal('not_found', 'no such endpoint');
}

/** Handles file requests from users and guests. Returns false for other requests. */
function answerFiles(
  cluster: Cluster,
  guest: Guest,
  call: ApiRequest,
  what: string,
  reply: Reply,
  response: ServerResponse,
): boolean {
  if (answerUploads(cluster, guest, call, what, response)) return true;
  const { login, role, tree, basePath } = guest;
  const { query, request, body } = call;
  const names = [...basePath, ...split(query.get('path'))];
  const space = () => tree(query.get('ns'));
  switch (what) {
    case 'GET /entries': {
      const { node, space: real } = space().find(names);
      if (node === undefined) throw new Refusal('not_found', `/${names.join('/')} does not exist`);
      const all = [...node.children].sort(([a], [b]) => (a < b ? -1 : 1));
      const start = Number(query.get('after') ?? 0);
      const end = start + Number(query.get('limit') ?? 500);
      const next = end < all.length ? String(end) : null;
      reply({
        seq: real.seq,
        count: all.length,
        entries: all.slice(start, end).map(([name, each]) => describe(name, each)),
        next,
      });
      return true;
    }
    case 'GET /entry': {
      const { node, space: real } = space().find(names);
      if (node === undefined) throw new Refusal('not_found', `/${names.join('/')} does not exist`);
      reply({ ...describe(names.at(-1) ?? '', node), ...totals(node), role: role ?? real.roleOf(login) });
      return true;
    }
    case 'POST /changes': {
      const payload = JSON.parse(body.toString()) as { ns?: string; changes: Change[] };
      const results = payload.changes.map((each) => change(tree(payload.ns), each, login, basePath));
      for (const each of cluster.spaces.values()) cluster.changed(each);
      reply({ seq: tree(payload.ns).seq, results });
      return true;
    }
    case 'PUT /content': {
      const node = storeContent(space(), names, login, { request, query, body });
      cluster.changed(space().find(names).space);
      reply(describe(names.at(-1) ?? '', node));
      return true;
    }
    case 'GET /content':
      serveContent(space().mustFind(names), names.at(-1) ?? '', { request, query }, response);
      return true;
    case 'GET /thumbnail':
      serveThumbnail(space().mustFind(names), Number(query.get('size')), response);
      return true;
    case 'GET /zip': {
      const name = encodeURIComponent(query.get('name') ?? '');
      response.writeHead(200, { 'Content-Disposition': `attachment; filename*=UTF-8''${name}` });
      response.end(query.getAll('path').join('\n'));
      return true;
    }
    case 'GET /versions': {
      const versions = space()
        .mustFind(names)
        .versions.map(({ bytes: _, ...version }) => version);
      reply({ versions, more: false });
      return true;
    }
    case 'GET /trash': {
      const removed = space().trash.map(({ node: _, ...each }) => each);
      reply({ removed, more: false });
      return true;
    }
    default:
      return false;
  }
}

function change(space: Space, payload: Change, login: string, basePath: readonly string[]): Outcome {
  const names = [...basePath, ...('path' in payload ? split(payload.path) : [])];
  const done = (node: Node): Outcome => ({ ok: true, id: node.id });
  try {
    switch (payload.op) {
      case 'mkdir':
        return done(space.mkdir(names, payload.parents ?? false));
      case 'move':
        return done(space.move(names, [...basePath, ...split(payload.to)]));
      case 'copy': {
        const to = [...basePath, ...split(payload.to)];
        const { versions, modified, media_type } = space.mustFind(names);
        if (space.find(to).node !== undefined) throw new Refusal('exists', `${payload.to} exists`);
        return done(space.write(to, versions[0]?.bytes ?? Buffer.alloc(0), login, modified, media_type));
      }
      case 'remove':
        return { ok: true, removed: space.remove(names, login) };
      case 'restore_removed':
        return done(space.restore(payload.removed, payload.to === undefined ? undefined : split(payload.to)));
      case 'restore_version': {
        const old = space.mustFind(names).versions.find(({ version }) => version === payload.version);
        if (old === undefined) throw new Refusal('not_found', 'there is no such version');
        return done(space.write(names, old.bytes, login, old.modified));
      }
      case 'pin': {
        const pinned = space.mustFind(names).versions.find(({ version }) => version === payload.version);
        if (pinned !== undefined) pinned.pin = payload.name;
        return { ok: true };
      }
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { ok: false, problem: error.document };
  }
}
