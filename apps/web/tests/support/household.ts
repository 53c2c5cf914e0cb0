import type { Discussion, Invited } from '../../src/api/schema';
import { waitForFailedFiles, waitForHits } from './background';
import { DAY, markTime } from './clock';
import { ADMINISTRATORS, type Cluster, type Person } from './cluster';
import { pdf } from './pdf';
import { png, wav } from './samples';
import { Tree } from './tree';

export interface Household {
  /** An administrator. */
  ann: Person;
  /** Ann's home, as Mira reaches it. */
  homeForMira: Tree;
  /** The page at which Carol joins. */
  invitation: string;
  /** The page of a link to Ann's photos. */
  photosLink: string;
  /** The pages of Mira's request for files, and of a file that she has shared with Ann alone. */
  requestLink: string;
  fileLink: string;
  /** A time before `garden.md` was changed and `seeds.csv` was deleted. */
  earlier: number;
}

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
];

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

/** Fills an empty cluster with realistic data. */
export async function fillHousehold(cluster: Cluster): Promise<Household> {
  const ann = await cluster.addPerson('ann', { name: 'Ann Lee', email: 'ann@example.org', quota: 5e9 });
  const mira = await cluster.addPerson('mira', { name: 'Mira Okafor', email: 'mira@example.org' });
  const bob = await cluster.addPerson('bob', { name: 'Bob', email: 'bob@example.org', quota: 50e9 });
  await fillAdministration(cluster);
  await ann.api.post('/keys', { name: 'Backup of the laptop', valid_ms: 90 * DAY });
  await ann.api.post('/tokens', { name: 'Nightly report' });
  await fillHome(ann.home);
  await ann.home.grant({ mira: 'editor' });
  const homeForMira = new Tree(mira.api, (await ann.api.session()).home);
  const earlier = await fillPlans(ann.home, homeForMira);
  await ann.home.share('/Recipes', { 'group/design': 'viewer', bob: 'uploader', mira: 'editor' });
  for (const [path, { home }, role] of [
    ['/Boat club', mira, 'editor'],
    ['/Choir', bob, 'viewer'],
    ['/Summer party 2027', mira, 'manager'],
  ] as const) {
    await home.mkdir(path);
    await home.share(path, { ann: role });
  }
  await bob.home.write('/IMG_0412.png', png(300, 200).subarray(0, 200));
  const { url } = await ann.api.post<Invited>('/invitations', { email: 'carol@example.org' });
  await ann.home.share('/Recipes', { 'carol@example.org': 'viewer' });
  const photosLink = await ann.home.link('/Photos', 'viewer');
  const message = 'Please send your photos of the regatta by Friday.';
  const requestLink = await mira.home.link('/Boat club', 'uploader', { message });
  await mira.home.write('/Finish line.png', png(1080, 720, 40));
  const fileLink = await mira.home.link('/Finish line.png', 'viewer', { with: 'ann' });
  await ann.api.post('/shared/seen');
  await ann.api.post('/inbox', { read: Date.now() });
  for (const path of ['/Photos', '/Plans/garden.md']) await ann.api.post('/marks', { op: 'favourite', path });
  await waitForHits(ann.api, 'harbour', 2);
  await waitForFailedFiles(cluster.admin, 1);
  return { ann, homeForMira, invitation: url, photosLink, requestLink, fileLink, earlier };
}

/** Mira answers Ann, and mentions her. */
export async function fillInbox({ ann, homeForMira }: Household) {
  const comments = `/comments/${(await ann.home.entry('/Plans/garden.md')).id}`;
  await ann.api.post(comments, { text: 'Where do the beans go?' });
  const thread = (await ann.api.get<Discussion>(comments)).threads[0]?.id;
  await homeForMira.api.post(comments, { text: 'Along the south wall, as last year.', thread });
  await homeForMira.api.post(comments, { text: '@ann can you order the mint?', mentions: ['ann'] });
}

async function fillAdministration(cluster: Cluster) {
  const others = { jorg: 'Jörg Müller', noor: 'نور الهدى', yuki: 'Yuki Tanaka' };
  for (const [login, name] of Object.entries(others))
    await cluster.addAccount(login, { name, email: `${login}@example.org` });
  await cluster.addMembers(ADMINISTRATORS, ['ann']);
  await cluster.addGroup('boat-club', 'ann', 'noor');
  await cluster.addMembers('boat-club', ['mira'], true);
  await cluster.addGroup('design', 'bob', 'mira');
  const members = [
    { who: 'group/design', role: 'editor' },
    { who: 'mira', role: 'manager' },
    { who: 'yuki', role: 'viewer' },
  ];
  await cluster.admin.post('/organisation/teams', { name: 'Committee', quota: 100e9, members });
  await cluster.admin.post('/accounts/noor', { change: 'disable' });
}

async function fillHome(home: Tree) {
  const put = (path: string, content: Buffer | string, days: number) =>
    home.write(path, content, { modified: Date.now() - days * DAY });
  await home.mkdir('/Letters', '/Photos', '/Plans/Beds', '/Recipes');
  for (const [at, name] of PHOTOS.entries())
    await put(`/Photos/${name} at dawn.png`, png(1080, 720, at * 6 + 14), at + 1);
  await put('/Interview with Mira.wav', wav(120), 12);
  for (const size of [880_000, 2_100_000, 640_000]) await put('/Old site.zip', Buffer.alloc(size), 700);
  await put('/Letter to the council.pdf', letter(), 30);
  await put('/Boats.csv', boats(), 5);
  await put('/Walk along the coast.md', WALK, 0.3);
  await put('/greet.ts', CODE, 8);
  const deleted = {
    '/Letters/Invoice 118.txt': 'Mooring: 120',
    '/Party.wav': wav(60),
    '/Photos/Blurred.png': png(60, 40),
  };
  for (const [path, content] of Object.entries(deleted)) {
    await put(path, content, 2);
    await home.remove(path);
  }
}

/** Gives a folder a history, and returns a time in the middle of it. */
async function fillPlans(ann: Tree, mira: Tree): Promise<number> {
  await ann.write('/Plans/garden.md', PLAN.join('\n'));
  await mira.write('/Plans/seeds.csv', 'bean,3\n');
  await mira.write('/Plans/north.txt', 'shade');
  const earlier = await markTime();
  await mira.write('/Plans/garden.md', [...PLAN, 'Peas'].join('\n').replace('Beans', 'Mint'));
  for (const number of [1, 2, 3, 4, 5]) await mira.write(`/Plans/sketch ${number}.png`, png(60, 40));
  await ann.remove('/Plans/seeds.csv');
  await ann.move('/Plans/north.txt', '/Plans/Beds/north.txt');
  return earlier;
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
