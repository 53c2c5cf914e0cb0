import type { ActivityKind } from '../../src/api/history';
import type { Grant } from '../../src/api/types';
import type { HandlerResult, HandlerRequest } from './handlers';
import type { Cluster, Person } from './cluster';
import { Refusal } from './refusal';
import { describe, type Node, type Space } from './space';

/** An event recorded by a test, since the fake has no journal. */
export interface RecordedEvent {
  seq: number;
  time: number;
  who: string;
  what: ActivityKind;
  path: string;
  from?: string;
}

/** A timestamped tree snapshot, taken by a test before it makes a change. */
interface TreeSnapshot {
  time: number;
  seq: number;
  root: Node;
}

const journals = new WeakMap<Space, RecordedEvent[]>();
const states = new WeakMap<Space, TreeSnapshot[]>();

/** Records an event and the resulting tree. */
export function recordEvent(
  space: Space,
  time: number,
  who: string,
  what: ActivityKind,
  path: string,
  from?: string,
) {
  const [journal, kept] = [journals.get(space) ?? [], states.get(space) ?? []];
  const seq = journal.length + 1;
  journal.push({ seq, time, who, what, path, ...(from !== undefined && { from }) });
  kept.push({ time, seq, root: copy(space.root) });
  journals.set(space, journal);
  states.set(space, kept);
}

function copy(node: Node): Node {
  const children = new Map([...node.children].map(([name, each]) => [name, copy(each)]));
  return { ...node, children, versions: [...node.versions] };
}

const split = (path: string | null) => (path ?? '/').split('/').filter((name) => name !== '');

/** Handles point-in-time and activity requests. */
export function answerPast(cluster: Cluster, person: Person, call: HandlerRequest): HandlerResult {
  const { what, query, tree, json } = call;
  switch (what) {
    case 'GET /past': {
      const { folder, seq } = folderAt(tree(query.get('ns')), query.get('path'), Number(query.get('time')));
      return { json: { seq, entries: [...folder.children].map(([name, node]) => describe(name, node)) } };
    }
    case 'POST /past': {
      const payload = json() as { ns?: string; path: string; time: number; names: string[] };
      const space = tree(payload.ns);
      const { folder } = folderAt(space, payload.path, payload.time);
      const results = payload.names.map((name) => {
        const was = folder.children.get(name);
        const now = space.find(split(payload.path)).node?.children.get(name);
        if (now !== undefined && now.id !== was?.id) {
          return {
            ok: false,
            problem: new Refusal('exists', `another entry is named ${name} now`).document,
          };
        }
        if (was === undefined) return { ok: false, problem: new Refusal('not_found', 'no').document };
        const [newest] = was.versions;
        if (now === undefined) space.mustFind(split(payload.path)).children.set(name, copy(was));
        else if (newest)
          space.write([...split(payload.path), name], newest.bytes, person.login, newest.modified);
        return { ok: true };
      });
      space.seq += 1;
      return { json: { results } };
    }
    case 'GET /activity': {
      const { space, rest } = tree(query.get('ns')).find(split(query.get('path')));
      const under = `/${rest.join('/')}`;
      const before = Number(query.get('before') ?? Infinity);
      const isRelevant = ({ seq, path, from }: RecordedEvent) =>
        seq < before &&
        [path, from].some((each) => under === '/' || `${each ?? ''}/`.startsWith(`${under}/`));
      const found = (journals.get(space) ?? []).filter(isRelevant).reverse();
      const activities = found.slice(0, 100);
      return { json: { activities, next: found.length > 100 ? (activities.at(-1)?.seq ?? null) : null } };
    }
    case 'GET /groups': {
      const names = [...cluster.people.keys()].filter((login) => login.startsWith('group/'));
      // Otherwise, the administration handler lists the groups.
      if (names.length === 0) return undefined;
      return { json: { groups: names.map((login) => ({ name: login.slice(6), created: 0, members: 3 })) } };
    }
    case 'GET /access/why': {
      const who = query.get('who') ?? '';
      const space = tree(query.get('ns'));
      const grants = [...space.grants.values()].filter(
        (grant) => grant.who === who || isIn(cluster, who, grant.who),
      );
      const through = (grant: Grant) => (grant.who === who ? [] : [grant.who.slice(6)]);
      const reason = (grant: Grant) => ({ ...grant, through: through(grant), by: space.owner });
      return { json: { reasons: grants.map(reason) } };
    }
    default: {
      const [verb, ns] = what.split('/shared/');
      if (verb !== 'DELETE ' || ns === undefined) return undefined;
      tree(ns).grants.delete(person.login);
      return { json: undefined };
    }
  }
}

/** Groups are users whose login starts with `group/`; their display name lists the members. */
const isIn = (cluster: Cluster, who: string, group: string) =>
  cluster.people.get(group)?.name.split(' ').includes(who) ?? false;

function folderAt(space: Space, path: string | null, time: number): { folder: Node; seq: number } {
  const kept = states.get(space)?.findLast((each) => each.time <= time);
  if (kept === undefined) throw new Refusal('not_found', 'the history does not go back that far');
  let folder: Node | undefined = kept.root;
  for (const name of split(path)) folder = folder?.children.get(name);
  if (folder === undefined) throw new Refusal('not_found', `there was no folder ${path ?? '/'} then`);
  return { folder, seq: kept.seq };
}
