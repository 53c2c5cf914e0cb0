import type { Account, AccountStep, AuditLine, Member, Node, Overview } from '../../src/api/administration';
import type { JobReport, Maintenance } from '../../src/api/schema';
import type { HandlerResult, HandlerRequest } from './handlers';
import type { Cluster, Person } from './cluster';
import { Refusal } from './refusal';

/** Admin-visible state other than users and files. */
export interface AdminState {
  overview: Overview;
  maintenance: Maintenance;
  jobs: JobReport;
  accounts: Account[];
  groups: Map<string, Member[]>;
  audit: AuditLine[];
}

const known = new WeakMap<Cluster, AdminState>();

export function adminStateOf(cluster: Cluster): AdminState {
  const found: AdminState = known.get(cluster) ?? {
    overview: newOverview(),
    maintenance: {
      gc: 'idle',
      last_gc: { time: Date.now() - 3_000_000, bytes: 41.3e9 },
      last_backup: { time: Date.now() - 3_300_000, bytes: 158e6 },
    },
    jobs: newJobs(),
    accounts: [],
    groups: new Map<string, Member[]>(),
    audit: [],
  };
  known.set(cluster, found);
  return found;
}

/** A busy node with failures, an idle one, and one that does not answer. */
function newJobs(): JobReport {
  const work = { namespaces_behind: 0, waiting: 0, running: 0, oldest_ms: 0, failed: 0, failures: [] };
  const idle = {
    ...work,
    problem: null,
    names: 412_907,
    done: 18_204,
    index_bytes: 391e6,
    cache_bytes: 2.4e9,
  };
  const failures = [
    { ns: '4711', name: 'IMG_0412.jpg', reason: 'the picture is truncated' },
    { ns: '4711', name: 'Contract.pdf', reason: 'the file needs a password' },
  ];
  return {
    nodes: [
      { ...idle, node: 1, names: 388_120, waiting: 1240, running: 2, oldest_ms: 41_000, failed: 2, failures },
      { ...idle, node: 2 },
      {
        ...work,
        node: 3,
        problem: 'the node does not answer',
        names: 0,
        done: 0,
        index_bytes: 0,
        cache_bytes: 0,
      },
    ],
  };
}

const PAGE = 40;

/** Handles requests about accounts, groups, the audit log and the cluster. */
export function answerAdministration(cluster: Cluster, person: Person, call: HandlerRequest): HandlerResult {
  const { what, path, query, json } = call;
  const [, area, name = ''] = path.split('/').map(decodeURIComponent);
  if (!['cluster', 'accounts', 'groups', 'audit'].includes(area ?? '')) return undefined;
  if (!person.isAdmin) throw new Refusal('denied', 'administrators only');
  const { overview, maintenance, jobs, accounts, groups, audit } = adminStateOf(cluster);
  const note = (action: string, target: string) =>
    audit.unshift({ time: Date.now(), who: person.login, from: '127.0.0.1', action, target, detail: '' });
  switch (what.replace(name, '')) {
    case 'GET /cluster':
      for (const node of overview.nodes) node.received += node.is_up ? 4_000_000 : 0;
      return { json: overview };
    case 'GET /cluster/':
      return { json: name === 'jobs' ? jobs : maintenance };
    case 'POST /cluster//retry':
      for (const node of jobs.nodes) Object.assign(node, { failed: 0, failures: [] });
      return { json: jobs };
    case 'GET /accounts': {
      const start = Number(query.get('after') ?? 0);
      const next = start + PAGE < accounts.length ? String(start + PAGE) : null;
      return { json: { accounts: accounts.slice(start, start + PAGE), next } };
    }
    case 'POST /accounts': {
      const params = json() as Pick<Account, 'login' | 'name' | 'email'>;
      if (accounts.some(({ login }) => login === params.login)) {
        throw new Refusal('exists', `${params.login} is taken: names cannot be reused`);
      }
      accounts.push(newAccount(params.login, params));
      note('account.create', params.login);
      const password = 'plum-kite-4711';
      const url = `${cluster.address}/join#${params.login}:${password}`;
      return { json: { login: params.login, password, url, alike: [] } };
    }
    case 'POST /accounts/':
      return { json: changeAccount(accounts, name, json() as unknown as AccountStep, note) };
    case 'GET /groups': {
      const rows = [...groups].map(([name, members]) => ({
        name,
        members: members.length,
        created: Date.now(),
      }));
      return { json: { groups: rows } };
    }
    case 'POST /groups':
      groups.set(String(json()['name']), []);
      return { json: undefined };
    case 'DELETE /groups/':
      groups.delete(name);
      return { json: undefined };
    case 'GET /groups/':
      return { json: { members: groups.get(name) } };
    case 'POST /groups/':
      return { json: { results: changeGroup(cluster, name, json()) } };
    case 'GET /audit':
      return { json: { lines: audit } };
    default:
      return undefined;
  }
}

function changeAccount(
  accounts: Account[],
  login: string,
  step: AccountStep,
  note: (action: string, target: string) => void,
) {
  const account = accounts.find((each) => each.login === login);
  if (account === undefined) throw new Refusal('not_found', `there is no ${login}`);
  const { change, ...payload } = step;
  const states = { disable: 'disabled', enable: 'active', delete: 'deleted' } as const;
  if (change === 'quota') account.quota = step.limit ?? null;
  else if (change === 'describe') Object.assign(account, payload);
  else if (change !== 'reset') account.state = states[change];
  note(`account.${change}`, login);
  return { password: change === 'reset' ? 'oak-reed-0815' : null, sessions: 1 };
}

/** Applies all changes or none. */
function changeGroup(cluster: Cluster, group: string, payload: Record<string, unknown>) {
  const params = payload as { add?: string[]; as_managers?: boolean; remove?: string[] };
  const { groups, accounts } = adminStateOf(cluster);
  const { add = [], as_managers = false, remove = [] } = params;
  const isKnown = (who: string) => accounts.some(({ login }) => login === who) || groups.has(who.slice(6));
  const results = [...add, ...remove].map((who) =>
    isKnown(who)
      ? { ok: true }
      : { ok: false, problem: new Refusal('not_found', `there is no ${who}`).document },
  );
  if (results.every(({ ok }) => ok)) {
    const others = (groups.get(group) ?? []).filter(({ who }) => ![...add, ...remove].includes(who));
    const added = add.map((who) => ({ who, is_manager: as_managers, since: Date.now() }));
    groups.set(group, [...others, ...added]);
  }
  return results;
}

export function newAccount(login: string, more: Partial<Account> = {}): Account {
  const account = { login, name: '', email: '', state: 'active' as const, created: Date.now() };
  return { ...account, quota: null, has_codes: false, signed_in: null, ...more };
}

/** Two zones with three nodes, each with two disks. */
function newOverview(): Overview {
  const nodes = ['1', '2', '3'].map((id): Node => {
    const disks = [0, 1].map((index) => ({
      id: String(Number(id) * 2 + index),
      path: `/srv/disk${index}`,
      problem: null,
      used: (Number(id) + index) * 0.9e12,
      free: 4e12 - (Number(id) + index) * 0.9e12,
      read_micros: 400,
      sync_micros: 900,
    }));
    return {
      id,
      address: `10.0.0.${id}:7400`,
      region: '',
      zone: id === '3' ? 'cellar' : 'attic',
      is_meta: true,
      is_up: true,
      problem: null,
      disks,
      received: 0,
      sent: 0,
    };
  });
  return {
    cluster: 'home',
    profile: '4+2',
    nodes,
    problems: [],
    notes: [],
    chunks: 812_000,
    stored: 9.1e12,
    in_place: 1,
  };
}
