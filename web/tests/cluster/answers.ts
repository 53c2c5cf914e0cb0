import { randomBytes } from 'node:crypto';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Change, LinkRole, Outcome, Role } from '../../src/api/types';
import { answerAccount } from './account';
import { answerAdministration } from './administration';
import type { Cluster, Link, Person } from './cluster';
import { serveContent, storeContent } from './content';
import { answerPast } from './past';
import { answerUsage } from './usage';
import { Refusal } from './refusal';
import { answerSearch, serveThumbnail } from './search';
import { describe, nextId, totals, type Node, type Space } from './space';
import { answerUploads } from './uploads';

export interface Asked {
  request: IncomingMessage;
  /** Method and path: `GET /entries`. */
  what: string;
  path: string;
  query: URLSearchParams;
  body: Buffer;
}

/** A request offered to the handlers in other files. */
export interface Question extends Pick<Asked, 'what' | 'path' | 'query' | 'request'> {
  tree: (ns: string | null | undefined) => Space;
  json: () => Record<string, unknown>;
}
export type Answered = { json: unknown } | undefined;

/** The caller, and the namespace and root that their paths are relative to. */
export interface Guest {
  login: string;
  role: Role | undefined;
  tree: (ns: string | null | undefined) => Space;
  below: readonly string[];
}

const split = (path: string | null | undefined) => (path ?? '/').split('/').filter((name) => name !== '');

export function answer(cluster: Cluster, asked: Asked, response: ServerResponse): void {
  const say = (json: unknown, headers: Record<string, string> = {}) => {
    response.writeHead(json === undefined ? 204 : 200, { 'Content-Type': 'application/json', ...headers });
    response.end(json === undefined ? undefined : JSON.stringify(json));
  };
  const json = () => JSON.parse(asked.body.toString()) as Record<string, unknown>;
  if (asked.what === 'GET /sign-in') return say({ provider: false });
  if (asked.what === 'POST /session') return signIn(cluster, json(), say);
  const [, start, token = '', ...verbs] = asked.path.split('/');
  const verb = verbs.length === 0 ? undefined : verbs.join('/');
  if (start === 'link') return answerGuest(cluster, asked, token, verb, say, response);

  const login = cluster.loginOf(asked.request);
  const person = cluster.people.get(login ?? '');
  if (person === undefined) throw new Refusal('sign_in_needed', 'sign in to see this');
  const tree = (ns: string | null | undefined) => {
    const space = ns === null || ns === undefined || ns === 'home' ? person.home : cluster.spaces.get(ns);
    if (space?.roleOf(person.login) === undefined) throw new Refusal('denied', 'ask its owner for access');
    return space;
  };
  const guest: Guest = { login: person.login, role: undefined, tree, below: [] };
  if (answerFiles(cluster, guest, asked, asked.what, say, response)) return;
  say(answerPerson(cluster, person, tree, asked, json));
}

type Say = (json: unknown, headers?: Record<string, string>) => void;

function signIn(cluster: Cluster, told: Record<string, unknown>, say: Say) {
  const person = cluster.people.get(String(told['login']));
  if (person === undefined || person.password !== told['password'])
    throw new Refusal('wrong_password', 'wrong name or password');
  if (person.code !== undefined && told['code'] !== person.code)
    throw new Refusal('code_needed', 'a code is needed');
  const cookie = randomBytes(8).toString('hex');
  cluster.sessions.set(cookie, person.login);
  say(session(person), { 'Set-Cookie': `session=${cookie}; Path=/; HttpOnly; SameSite=Lax` });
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
  { what, query, request, path }: Asked,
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
      const told = json() as { ns?: string; path: string };
      const names = split(told.path);
      const { folder, name } = tree(told.ns).folderOf(names);
      const node = folder.below.get(name);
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
      const told = json() as { ns: string; changes: { who: string; role: Role | null }[] };
      const space = tree(told.ns);
      const results = told.changes.map(({ who, role }) => {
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
      const told = json() as {
        ns?: string;
        path: string;
        role: LinkRole;
        password?: string;
        valid_ms?: number;
        download_limit?: number;
      };
      const { ns, path, role, password, valid_ms, download_limit = null } = told;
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
      for (const listener of cluster.listeners) if (listener.link) cluster.tell(listener);
      return undefined;
  }
}

/** Handles requests made through a share link. */
function answerGuest(
  cluster: Cluster,
  asked: Asked,
  token: string,
  verb: string | undefined,
  say: Say,
  response: ServerResponse,
): void {
  const link = cluster.links.find((each) => each.token === token);
  if (link === undefined) throw new Refusal('not_found', 'this link has ended, or there never was one');
  const method = asked.request.method ?? '';
  if (method === 'POST' && verb === undefined) {
    const { password } = JSON.parse(asked.body.toString()) as { password: string };
    if (password !== link.password)
      throw new Refusal('wrong_password', 'that is not the password of this link');
    return say(undefined, { 'Set-Cookie': `link-${link.id}=open; Path=/; HttpOnly` });
  }
  const isOpen =
    link.password === undefined || asked.request.headers.cookie?.includes(`link-${link.id}=open`);
  if (!isOpen) throw new Refusal('wrong_password', 'this link has a password');
  const node = link.space.need(link.names);
  if (verb === undefined) {
    return say({ name: link.names.at(-1) ?? '', kind: node.kind, role: link.role, owner: link.by });
  }
  if (method === 'GET' && (verb === 'content' || verb === 'zip')) {
    if (link.download_count === link.download_limit)
      throw new Refusal('denied', 'this link has reached its download limit');
    link.download_count += 1;
    const path = asked.query.get('path') ?? '/';
    link.uses.unshift({ time: Date.now(), action: 'download', path, from: '127.0.0.1' });
  }
  const guest: Guest = { login: 'a guest', role: link.role, tree: () => link.space, below: link.names };
  const isKnown = answerFiles(cluster, guest, asked, `${method} /${verb}`, say, response);
  if (!isKnown) throw new Refusal('not_found', 'there is no such thing');
}

/** Handles file requests from users and guests. Returns false for other requests. */
function answerFiles(
  cluster: Cluster,
  guest: Guest,
  asked: Asked,
  what: string,
  say: Say,
  response: ServerResponse,
): boolean {
  if (answerUploads(cluster, guest, asked, what, response)) return true;
  const { login, role, tree, below } = guest;
  const { query, request, body } = asked;
  const names = [...below, ...split(query.get('path'))];
  const space = () => tree(query.get('ns'));
  switch (what) {
    case 'GET /entries': {
      const { node, space: real } = space().find(names);
      if (node === undefined) throw new Refusal('not_found', `/${names.join('/')} does not exist`);
      const all = [...node.below].sort(([a], [b]) => (a < b ? -1 : 1));
      const start = Number(query.get('after') ?? 0);
      const end = start + Number(query.get('limit') ?? 500);
      const next = end < all.length ? String(end) : null;
      say({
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
      say({ ...describe(names.at(-1) ?? '', node), ...totals(node), role: role ?? real.roleOf(login) });
      return true;
    }
    case 'POST /changes': {
      const told = JSON.parse(body.toString()) as { ns?: string; changes: Change[] };
      const results = told.changes.map((each) => change(tree(told.ns), each, login, below));
      for (const each of cluster.spaces.values()) cluster.changed(each);
      say({ seq: tree(told.ns).seq, results });
      return true;
    }
    case 'PUT /content': {
      const node = storeContent(space(), names, login, { request, query, body });
      cluster.changed(space().find(names).space);
      say(describe(names.at(-1) ?? '', node));
      return true;
    }
    case 'GET /content':
      serveContent(space().need(names), names.at(-1) ?? '', { request, query }, response);
      return true;
    case 'GET /thumbnail':
      serveThumbnail(space().need(names), Number(query.get('size')), response);
      return true;
    case 'GET /zip': {
      const name = encodeURIComponent(query.get('name') ?? '');
      response.writeHead(200, { 'Content-Disposition': `attachment; filename*=UTF-8''${name}` });
      response.end(query.getAll('path').join('\n'));
      return true;
    }
    case 'GET /versions': {
      const versions = space()
        .need(names)
        .versions.map(({ bytes: _, ...version }) => version);
      say({ versions, more: false });
      return true;
    }
    case 'GET /trash': {
      const removed = space().trash.map(({ node: _, ...each }) => each);
      say({ removed, more: false });
      return true;
    }
    default:
      return false;
  }
}

function change(space: Space, told: Change, login: string, below: readonly string[]): Outcome {
  const names = [...below, ...('path' in told ? split(told.path) : [])];
  const done = (node: Node): Outcome => ({ ok: true, id: node.id });
  try {
    switch (told.op) {
      case 'mkdir':
        return done(space.mkdir(names, told.parents ?? false));
      case 'move':
        return done(space.move(names, [...below, ...split(told.to)]));
      case 'copy': {
        const to = [...below, ...split(told.to)];
        const { versions, modified, media_type } = space.need(names);
        if (space.find(to).node !== undefined) throw new Refusal('exists', `${told.to} exists`);
        return done(space.write(to, versions[0]?.bytes ?? Buffer.alloc(0), login, modified, media_type));
      }
      case 'remove':
        return { ok: true, removed: space.remove(names, login) };
      case 'restore_removed':
        return done(space.restore(told.removed, told.to === undefined ? undefined : split(told.to)));
      case 'restore_version': {
        const old = space.need(names).versions.find(({ version }) => version === told.version);
        if (old === undefined) throw new Refusal('not_found', 'there is no such version');
        return done(space.write(names, old.bytes, login, old.modified));
      }
      case 'pin': {
        const pinned = space.need(names).versions.find(({ version }) => version === told.version);
        if (pinned !== undefined) pinned.pin = told.name;
        return { ok: true };
      }
    }
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { ok: false, problem: error.document };
  }
}
