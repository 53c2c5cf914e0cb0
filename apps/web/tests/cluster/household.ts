import { devicesOf } from './account';
import { adminStateOf, newAccount } from './administration';
import type { Cluster, Link } from './cluster';
import { recordEvent } from './history';
import { pdf } from './pdf';
import { png } from './samples';

const MINUTE = 60_000;
const DAY = 24 * 60 * MINUTE;

/** Name, size, age in days and type of files that are never opened. */
const FILES: [string, number, number, string][] = [
  ['Budget 2027.xlsx', 48_200, 0.1, 'application/vnd.ms-excel'],
  ['Interview with Mira.mp3', 42_100_000, 12, 'audio/mpeg'],
  ['Old site.zip', 88_400_000, 700, 'application/zip'],
  ['Walk along the coast.mp4', 734_000_000, 90, 'video/mp4'],
];

const PHOTOS = [
  'Bay',
  'Cliffs',
  'Dunes',
  'Ferry',
  'Harbour',
  'Island',
  'Lighthouse',
  'Pier',
  'Reeds',
  'Sails',
].map((name, at) => [`${name} at dawn.png`, png(1080, 720, at * 6 + 14)] as const);

const WALK = `# Walk along the coast

We start at **nine** at the old harbour and follow the path to the lighthouse. Bring *water* and a hat.

![The harbour](Photos/Harbour%20at%20dawn.png)

## What to bring

- [x] Sandwiches
- [ ] The map, see [the other note](Plans/garden.md)

| Stop | Time |
| --- | --- |
| Harbour | 9:00 |
| Lighthouse | 11:30 |

> The ferry back leaves at six.
`;

const CODE = `/** Says hello. */
export function greet(name: string): string {
  const time = new Date().getHours(); // 0 to 23
  return time < 12 ? \`Good morning, \${name}\` : 'Hello';
}

for (const name of ['Ann', 'Mira', 'Jörg']) {
  console.log(greet(name));
}
`;

const PLAN = ['# Garden', '', 'Tomatoes', 'Beans', ...Array.from({ length: 12 }, (_, at) => `Bed ${at + 1}`)];

/** Fills a cluster with realistic data. Ann is the administrator. */
export function fillHousehold(cluster: Cluster) {
  const ann = cluster.addPerson('ann', 'Ann Lee', { email: 'ann@example.org', isAdmin: true });
  cluster.addPerson('mira', 'Mira Okafor');
  cluster.addPerson('bob', 'Bob');
  cluster.addPerson('carol@example.org', '', { password: 'invited', isTemporary: true });
  devicesOf(ann).push(
    { ...KEY, id: 'backup', kind: 'key', name: 'Backup of the laptop', expires: Date.now() + 90 * DAY },
    { ...KEY, id: 'nightly', kind: 'token', name: 'Nightly report', expires: null },
  );
  fillHome(cluster);
  shareThings(cluster);
  fillAdministration(cluster);
}

const KEY = { created: Date.now() - 20 * DAY, used: Date.now() - DAY / 3, is_this: false };

function fillHome(cluster: Cluster) {
  const home = cluster.people.get('ann')?.home;
  if (home === undefined) throw new Error('Ann has no account');
  const now = Date.now();
  const put = (path: string, bytes: Buffer | string, type: string, days = 2, who = 'ann') => {
    const node = home.write(path.split('/'), Buffer.from(bytes), who, now - days * DAY, type);
    for (const version of node.versions) version.committed = version.modified;
    return node;
  };
  ['Letters', 'Photos', 'Plans', 'Recipes'].forEach((name, at) => {
    home.mkdir([name], false).modified = now - at * at * 11 * DAY;
  });
  home.mkdir(['Plans', 'Beds'], false);
  for (const [name, size, days, type] of FILES)
    Object.assign(put(name, '', type, days).versions[0] ?? {}, { size });
  PHOTOS.forEach(([name, bytes], at) => put(`Photos/${name}`, bytes, 'image/png', at + 1));
  for (const size of [210e6, 64e6])
    Object.assign(put('Old site.zip', '', 'application/zip', 700).versions[0] ?? {}, { size });
  put('Letter to the council.pdf', letter(), 'application/pdf', 30);
  put('Boats.csv', boats(), 'text/csv', 5);
  put('Walk along the coast.md', WALK, 'text/markdown', 0.3);
  put('greet.ts', CODE, 'text/plain', 8);

  recordEvent(home, now - 40 * DAY, 'ann', 'created', '/Plans');
  put('Plans/garden.md', PLAN.join('\n'), 'text/markdown', 9);
  recordEvent(home, now - 9 * DAY, 'ann', 'created', '/Plans/garden.md');
  put('Plans/seeds.csv', 'bean,3\n', 'text/csv', 8, 'mira');
  put('Plans/north.txt', 'shade', 'text/plain', 8, 'mira');
  recordEvent(home, now - 8 * DAY, 'mira', 'created', '/Plans/seeds.csv');
  put('Plans/garden.md', [...PLAN, 'Peas'].join('\n').replace('Beans', 'Mint'), 'text/markdown', 2, 'mira');
  recordEvent(home, now - 2 * DAY, 'mira', 'changed', '/Plans/garden.md');
  for (const number of [1, 2, 3, 4, 5]) {
    put(`Plans/sketch ${number}.png`, png(60, 40), 'image/png', 0, 'mira');
    recordEvent(home, now - 50 * MINUTE + number, 'mira', 'created', `/Plans/sketch ${number}.png`);
  }
  home.remove(['Plans', 'seeds.csv'], 'ann');
  recordEvent(home, now - 30 * MINUTE, 'ann', 'removed', '/Plans/seeds.csv');
  home.move(['Plans', 'north.txt'], ['Plans', 'Beds', 'north.txt']);
  recordEvent(home, now - 10 * MINUTE, 'ann', 'moved', '/Plans/Beds/north.txt', '/Plans/north.txt');
  for (const name of ['Letters/Invoice 118.pdf', 'Party.mov', 'Photos/Blurred.png']) {
    Object.assign(put(name, '', '').versions[0] ?? {}, { size: name === 'Party.mov' ? 96e6 : 120e3 });
    home.remove(name.split('/'), 'ann');
  }
  home.trash.forEach((removed, at) => (removed.time -= at * 2.3 * DAY));
}

/** The other test documents contain Japanese, which renders as boxes without the fonts. */
function letter(): Buffer {
  return Buffer.from(
    pdf(['Dear council,', 'Yours, Ann']).toString('latin1').replaceAll('<65E5672C>', '<00200020>'),
    'latin1',
  );
}

function boats(): string {
  const rows = Array.from({ length: 300 }, (_, at) => {
    const name = ['Albatross', 'Kittiwake', 'Petrel', 'Tern'][at % 4] ?? '';
    return `${at + 1};${name} ${1 + (at >> 2)};${6 + ((at * 7) % 9)},${at % 10};${1962 + ((at * 13) % 60)}`;
  });
  return `Number;Name;Length in m;Built\r\n${rows.join('\r\n')}\r\n`;
}

/** Adds folders shared with Ann, a folder that she shares, and a link. */
function shareThings(cluster: Cluster) {
  const since = Date.now() - 30 * DAY;
  const theirs = [
    ['Boat club', 'mira', 'editor'],
    ['Choir', 'bob', 'viewer'],
    ['Summer party 2027', 'mira', 'manager'],
  ] as const;
  for (const [name, owner, role] of theirs)
    cluster.addSpace(name, owner).grants.set('ann', { who: 'ann', role, since, until: null });
  const home = cluster.people.get('ann')?.home;
  const recipes = home?.mustFind(['Recipes']);
  if (home === undefined || recipes === undefined) return;
  recipes.space = cluster.addSpace('Recipes', 'ann');
  recipes.space.root = { ...recipes };
  delete recipes.space.root.space;
  const grants = { 'group/design': 'viewer', bob: 'uploader', mira: 'editor' } as const;
  for (const [who, role] of Object.entries(grants))
    recipes.space.grants.set(who, { who, role, since, until: null });
  const link: Link = {
    ...{ id: 'photos', token: 'photos', space: home, names: ['Photos'], role: 'viewer', by: 'ann' },
    ...{
      password: undefined,
      created: since,
      expires: null,
      download_limit: null,
      download_count: 0,
      uses: [],
    },
  };
  cluster.links.push(link);
}

function fillAdministration(cluster: Cluster) {
  const { accounts, groups, audit } = adminStateOf(cluster);
  const now = Date.now();
  const people = {
    ann: 'Ann Lee',
    bob: 'Bob',
    jorg: 'Jörg Müller',
    mira: 'Mira Okafor',
    noor: 'نور الهدى',
    yuki: 'Yuki Tanaka',
  };
  Object.entries(people).forEach(([login, name], at) =>
    accounts.push(
      newAccount(login, {
        ...{ name, email: `${login}@example.org`, quota: at % 2 ? 50e9 : null, has_codes: at % 3 === 0 },
        ...{ state: at === 4 ? 'disabled' : 'active', signed_in: now - at * at * DAY },
      }),
    ),
  );
  const member = (who: string) => ({ who, is_manager: who === 'mira', since: now - 9 * DAY });
  groups.set('boat-club', ['ann', 'mira', 'noor'].map(member));
  groups.set('design', ['bob', 'mira'].map(member));
  const lines = [
    ['ann', 'account.create', 'yuki', ''],
    ['mira', 'access.change', 'Boat club (id:12)', 'user/bob=editor group/design=viewer'],
    ['ann', 'account.disable', 'noor', ''],
    ['ann', 'group.create', 'design', ''],
  ] as const;
  lines.forEach(([who, action, target, detail], at) =>
    audit.push({ who, action, target, detail, from: '10.0.0.9', time: now - at * at * 7 * 60 * MINUTE }),
  );
}
