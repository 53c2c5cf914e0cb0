/**
 * Every action that changes a folder meets every obstacle, which arises while the request is on its way.
 * What the page then says must be what the server holds.
 */
import type { Locator, Route } from 'playwright-core';
import { expect, test } from 'vitest';
import type { HeldLock, Role } from '../src/api/schema';
import { requireAll } from './support/api';
import type { Person } from './support/cluster';
import { LiveLine } from './support/live';
import { holdNext } from './support/routes';
import { cluster, page, setUpStage } from './support/stage';
import { Tree } from './support/tree';

setUpStage();

/** The text of each file, `folder` for each folder, and under `locks` how many there are. */
type State = Record<string, string | undefined>;

interface Action {
  start: () => Promise<unknown>;
  /** What the page shows once it has succeeded. */
  success: () => Locator;
  /** What it changes. */
  effect: State;
  /** The name that it needs. */
  target?: string;
}

const button = (name: string) => page.getByRole('dialog').getByRole('button', { name, exact: true });
const row = (name: string) => page.getByRole('row', { name });

async function choose(action: string) {
  await row('plan.txt').click({ button: 'right' });
  await page.getByRole('menuitem', { name: new RegExp(`^${action}( ?(F2|Del))?$`) }).click();
}

async function giveName(name: string, submit: string) {
  await page.getByRole('textbox', { name: 'Name' }).fill(name);
  await button(submit).click();
}

async function create(what: string, name: string) {
  await page.getByRole('button', { name: what, exact: true }).first().click();
  await giveName(name, 'Create');
}

async function sendDown(action: string) {
  await choose(action);
  await button('Sub').click();
  await button(`${action} here`).click();
}

const ACTIONS = {
  folder: {
    start: () => create('New folder', 'Fresh'),
    success: () => row('Fresh').and(page.locator('[aria-selected=true]')),
    effect: { '/Fresh': 'folder' },
    target: '/Fresh',
  },
  file: {
    start: () => create('New text file', 'fresh.txt'),
    success: () => page.locator('.cm-content'),
    effect: { '/fresh.txt': '' },
    target: '/fresh.txt',
  },
  upload: {
    start: () =>
      page
        .getByLabel('Files to upload')
        .setInputFiles({ name: 'sent.txt', mimeType: 'text/plain', buffer: Buffer.from('sent') }),
    success: () => page.getByRole('heading', { name: '1 file uploaded' }),
    effect: { '/sent.txt': 'sent' },
    target: '/sent.txt',
  },
  rename: {
    start: () => choose('Rename').then(() => giveName('renamed.txt', 'Rename')),
    success: () => page.locator('body:not(:has(dialog[open]))').getByRole('row', { name: 'renamed.txt' }),
    effect: { '/plan.txt': undefined, '/renamed.txt': 'tiles' },
    target: '/renamed.txt',
  },
  move: {
    start: () => sendDown('Move'),
    success: () => page.getByText('“plan.txt” moved to “Sub”.'),
    effect: { '/plan.txt': undefined, '/Sub/plan.txt': 'tiles' },
    target: '/Sub/plan.txt',
  },
  copy: {
    start: () => sendDown('Copy'),
    success: () => page.getByText('“plan.txt” copied.'),
    effect: { '/Sub/plan.txt': 'tiles' },
    target: '/Sub/plan.txt',
  },
  delete: {
    start: () => choose('Delete'),
    success: () => page.getByText('“plan.txt” moved to the trash.'),
    effect: { '/plan.txt': undefined },
  },
  version: {
    start: () => choose('Versions').then(() => button('Restore').click()),
    success: () => page.getByText('is the current one again'),
    effect: { '/plan.txt': 'a longer draft' },
  },
  lock: {
    start: () => choose('Lock'),
    success: () => page.getByRole('img', { name: /^Locked by Bob/ }),
    effect: { locks: '1' },
  },
} satisfies Record<string, Action>;

type ActionName = keyof typeof ACTIONS;
const ALL = Object.keys(ACTIONS) as ActionName[];

/** Bob works in a folder of Ann's. */
interface Scene {
  ann: Person;
  bob: Person;
  /** The folder, as Ann sees it. */
  team: Tree;
  action: Action;
}

interface Obstacle {
  raise?: (scene: Scene) => Promise<unknown>;
  /** For one that would outlast its folder. */
  lower?: (scene: Scene) => Promise<unknown>;
  meet?: (request: Route) => Promise<void>;
  /** How the page must name it. */
  words: RegExp;
  /** The actions that it must stop. The others may succeed. */
  stops: readonly ActionName[];
}

const setQuota = ({ login }: Person, limit: number | null) =>
  cluster.admin.post(`/accounts/${login}`, { change: 'quota', limit });

async function setRole({ team, bob }: Scene, role: Role | null) {
  requireAll(await team.api.post('/access', { ns: team.ns, changes: [{ who: bob.login, role }] }));
}

const OBSTACLES: Record<string, Obstacle> = {
  'a full quota': {
    raise: ({ ann }) => setQuota(ann, 1),
    lower: ({ ann }) => setQuota(ann, null),
    words: /Not enough storage|The quota leaves/,
    stops: ['upload', 'copy', 'version'],
  },
  'a lock': {
    raise: ({ team }) => team.api.post('/locks', { ns: team.ns, path: '/plan.txt' }),
    words: /“Ann Lee” has locked this/,
    stops: ['rename', 'move', 'delete', 'version', 'lock'],
  },
  // It keeps the history, and none of these destroys any.
  'a hold': {
    raise: ({ ann, team: { ns = '' } }) =>
      cluster.admin.post(`/organisation/people/${ann.login}`, { action: 'hold', reason: `Case ${ns}` }),
    words: /legal hold/,
    stops: [],
  },
  'lost access': {
    raise: (scene) => setRole(scene, null),
    words: /You do not have access|Your access to its folder has ended/,
    stops: ALL,
  },
  'a taken name': {
    raise: async ({ team, action: { target } }) => {
      if (target !== undefined) await team.write(target, 'theirs');
    },
    words: /already exists/,
    stops: ['folder', 'file', 'upload', 'rename', 'move', 'copy'],
  },
  // An upload tries again by itself.
  'a lost connection': {
    meet: (request) => request.abort(),
    words: /The server cannot be reached/,
    stops: ALL.filter((name) => name !== 'upload'),
  },
};

/** Where a failure is shown, or a question about a name. */
const objection = () =>
  page.locator('.notice-problem, .problem-line, .upload-problem, .taken, dialog:has-text("Keep both")');

async function stateOf(team: Tree): Promise<State> {
  const { locks } = await team.api.get<{ locks: HeldLock[] }>('/locks', { ns: team.ns, path: '/' });
  const state: State = { locks: String(locks.length) };
  for (const folder of ['/', '/Sub/']) {
    for (const path of (await team.names(folder)).map((name) => folder + name))
      state[path] = (await team.entry(path)).kind === 'dir' ? 'folder' : await team.text(path);
  }
  return state;
}

async function makeFolder(ann: Person, path: string): Promise<Tree> {
  await ann.home.mkdir(`${path}/Sub`);
  const { ns } = await ann.api.post<{ ns: string }>('/shares', { path });
  return new Tree(ann.api, ns);
}

test.for(Object.entries(OBSTACLES))('%s: the page says what the server holds', async ([, obstacle]) => {
  const ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await bob.api.lendTo(page);
  // The page must learn of the obstacle from its own request.
  (await LiveLine.tap(page)).mute();
  const uploads = page.getByRole('region', { name: 'Uploads' });
  for (const name of ALL) {
    const action: Action = ACTIONS[name];
    const team = await makeFolder(ann, `/${name}`);
    const scene = { ann, bob, team, action };
    await setRole(scene, 'editor');
    for (const text of ['a longer draft', 'tiles']) await team.write('/plan.txt', text);
    await page.goto(`/shared/${team.ns ?? ''}`);
    await row('plan.txt').waitFor();
    const { held } = await holdNext(page, /^(POST \/(changes|content|uploads|locks)|PUT \/content)/);
    await action.start();
    const request = await held;
    await obstacle.raise?.(scene);
    const before = await stateOf(team);
    await (obstacle.meet?.(request) ?? request.continue());
    const isStopped = obstacle.stops.includes(name);
    await (isStopped ? objection() : objection().or(action.success())).first().waitFor();
    const [said] = await objection().allTextContents();
    if (said !== undefined) {
      expect.soft(said, name).toMatch(obstacle.words);
      expect.soft(await action.success().count(), name).toBe(0);
    }
    expect.soft(await stateOf(team), name).toEqual({ ...before, ...(said === undefined && action.effect) });
    // A refused upload would be there in the next round.
    if (name === 'upload') await uploads.getByRole('button', { name: /^(Close|Cancel all)$/ }).click();
    await obstacle.lower?.(scene);
  }
});
