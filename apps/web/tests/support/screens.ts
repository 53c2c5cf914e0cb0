import { truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { dropPaths } from './browser';
import { DAY, lookBackOn } from './clock';
import { blockLiveEditing } from './editing';
import { fillInbox, type Household } from './household';
import { showThreeNodes, takeFirstNodeDown } from './overview';
import { REGATTA, writeTogether } from './regatta';
import type { Server } from './server';

interface Scene extends Household {
  server: Server;
  /** A directory for files to upload. */
  files: string;
}

export interface Screen {
  /** The screenshot's name. */
  name: string;
  caption: string;
  address: string | ((household: Household) => string);
  /** The screen is viewed without signing in. */
  isPublic?: true;
  /** A button to scroll to. */
  near?: string;
  /** Showing it changes the cluster, so it needs one of its own. */
  isChanging?: true;
  /** It needs a cluster of its own that has a name and sends mail. */
  hasMail?: true;
  /** Ann has not hidden the first steps. */
  hasChecklist?: true;
  /** Runs before the page loads. */
  prepare?: (page: Page, household: Household) => Promise<unknown>;
  /** Navigates to the screen and waits for its content. */
  show: (page: Page, scene: Scene) => Promise<unknown>;
}

const row = (page: Page, name: string | RegExp) => page.getByRole('row', { name });
const button = (page: Page, name: string | RegExp) => page.getByRole('button', { name });
const text = (page: Page, wanted: string | RegExp) => page.getByText(wanted).first().waitFor();

/** Chooses an action from a row's menu. */
async function choose(page: Page, name: RegExp, action: string) {
  await row(page, name).click({ button: 'right' });
  await page.getByRole('menuitem', { name: action }).click();
}

/** Every screen of the application, in the order a user would visit them. */
export const SCREENS: Screen[] = [
  {
    name: 'sign-in',
    caption: 'Sign in',
    address: '/',
    isPublic: true,
    show: (page) => page.getByLabel('Password').waitFor(),
  },
  {
    name: 'forgot',
    caption: "A forgotten password, under the organisation's name",
    address: '/',
    isPublic: true,
    hasMail: true,
    show: async (page) => {
      await button(page, 'Forgot your password?').click();
      await page.getByLabel('Username or email').fill('ann@example.org');
    },
  },
  {
    name: 'reset',
    caption: 'A new password, from the link in an email',
    address: '/reset#ann:token',
    isPublic: true,
    show: (page) => page.getByLabel('New password').waitFor(),
  },
  {
    name: 'join',
    caption: 'Join with an invitation',
    address: ({ invitation }) => invitation,
    isPublic: true,
    show: (page) => text(page, 'Ann Lee invited you'),
  },
  {
    name: 'list',
    caption: 'A folder',
    address: '/',
    show: (page) => row(page, /Photos.*B/).waitFor(),
  },
  {
    name: 'tiles',
    caption: 'Searching a folder in tile view',
    address: '/files/Photos',
    show: async (page) => {
      await button(page, 'Grid view').click();
      await page.keyboard.press('Control+f');
      await page.keyboard.type('DAWN');
      await page.getByRole('option', { name: 'Reeds' }).locator('img').waitFor();
    },
  },
  {
    name: 'search',
    caption: 'Search by name and text',
    address: '/search/files/Photos?q=harbour&time=year',
    show: (page) => page.locator('.hit img').first().waitFor(),
  },
  {
    name: 'empty',
    caption: 'An empty folder',
    address: '/files/Letters',
    show: (page) => text(page, 'This folder is empty'),
  },
  {
    name: 'uploads',
    caption: 'Uploads: in progress, name conflict and rejected',
    address: '/files/Plans',
    isChanging: true,
    show: async (page, { files }) => {
      await row(page, /garden/).waitFor();
      const session = await page.context().newCDPSession(page);
      await session.send('Network.emulateNetworkConditions', {
        ...{ offline: false, latency: 0, downloadThroughput: -1, uploadThroughput: 3e6 },
      });
      // The files are sparse. One exceeds Ann's quota, and one is too large to finish during the test.
      const sizes = { 'Ferry.mp4': 900e6, 'garden.md': 3000, 'Roof.mov': 6e9, 'shed.txt': 900 };
      const paths = Object.entries(sizes).map(([name, size]) => {
        writeFileSync(join(files, name), name);
        truncateSync(join(files, name), size);
        return join(files, name);
      });
      await dropPaths(page, paths);
      await text(page, /The quota leaves .* GB, and this needs 6 GB/);
      await text(page, /MB\/s/);
    },
  },
  {
    name: 'palette',
    caption: 'The Ctrl+K command palette',
    address: '/',
    show: async (page) => {
      await row(page, /Boats/).click();
      await page.keyboard.press('Control+k');
      await page.keyboard.type('re');
      await text(page, 'Rename');
    },
  },
  {
    name: 'picture',
    caption: 'A picture',
    address: `/look/files/Photos/${encodeURIComponent('Harbour at dawn.png')}`,
    show: (page) => page.getByRole('img', { name: 'Harbour' }).waitFor(),
  },
  {
    name: 'markdown',
    caption: 'Markdown',
    address: `/look/files/${encodeURIComponent('Walk along the coast.md')}`,
    show: (page) => page.getByRole('img', { name: 'The harbour' }).waitFor(),
  },
  {
    name: 'together',
    caption: 'Three people in one document, with a comment',
    address: '/look/files/Plans/Regatta.md',
    isChanging: true,
    prepare: (_, { ann }) => ann.home.write('/Plans/Regatta.md', REGATTA),
    show: writeTogether,
  },
  {
    name: 'code',
    caption: 'Text and code',
    address: '/look/files/greet.ts',
    show: (page) => text(page, 'export'),
  },
  {
    name: 'table',
    caption: 'A table of any length',
    address: '/look/files/Boats.csv',
    show: (page) => page.getByRole('cell', { name: 'Petrel 3', exact: true }).waitFor(),
  },
  {
    name: 'pdf',
    caption: 'Searching a document',
    address: `/look/files/${encodeURIComponent('Letter to the council.pdf')}`,
    show: async (page) => {
      await button(page, 'Find in this document').click();
      await page.keyboard.type('council');
      await page.locator('mark[data-current]').waitFor();
    },
  },
  {
    name: 'conflict',
    caption: 'An edit conflict, where a proxy blocks live editing',
    address: '/look/files/Plans/garden.md',
    isChanging: true,
    prepare: blockLiveEditing,
    show: async (page, { homeForMira }) => {
      await button(page, 'Edit').click();
      await page.getByRole('textbox', { name: /garden/ }).focus();
      await page.keyboard.press('Control+Home');
      await page.keyboard.type('My ');
      await homeForMira.write('/Plans/garden.md', '# Garden\n\nRoses\n');
      await button(page, 'Save').click();
      await page.getByRole('dialog', { name: 'Someone else has changed this file' }).waitFor();
    },
  },
  {
    name: 'versions',
    caption: 'Version history with a pinned version',
    address: '/files/Plans',
    isChanging: true,
    show: async (page) => {
      await choose(page, /garden/, 'Versions');
      await button(page, 'Keep forever').last().click();
      await page.getByLabel('Version label').fill('First plan');
      await page.keyboard.press('Enter');
      await text(page, 'First plan');
    },
  },
  {
    name: 'comparison',
    caption: 'Comparing two versions',
    address: '/files/Plans',
    show: async (page) => {
      await choose(page, /garden/, 'Versions');
      await button(page, 'Compare').last().click();
      await text(page, 'Peas');
    },
  },
  {
    name: 'photos',
    caption: 'The photo timeline',
    address: '/photos',
    show: async (page) => {
      await page.locator('.photo img').nth(5).waitFor();
      await page.getByText('Reading dates…').waitFor({ state: 'detached' });
    },
  },
  {
    name: 'past',
    caption: 'A folder as it was a week ago',
    address: '/past/0/files/Plans',
    prepare: (page, { earlier }) => lookBackOn(page, earlier, 7 * DAY),
    show: async (page) => {
      await button(page, 'A week ago').click();
      await row(page, /garden.*Changed since/).waitFor();
    },
  },
  {
    name: 'activity',
    caption: 'Folder activity',
    address: '/files/Plans',
    show: async (page) => {
      await button(page, 'More folder options').click();
      await page.getByRole('menuitem', { name: 'Activity' }).click();
      await page.getByText('Mira Okafor added 5 items').click();
      await text(page, 'sketch 3.png');
    },
  },
  {
    name: 'details',
    caption: 'Details of a file',
    address: '/files/Plans',
    show: async (page) => {
      await choose(page, /garden/, 'Details');
      for (const name of ['Who has access', 'Versions', 'Activity'])
        await page.getByRole('region', { name }).getByText('mira').first().waitFor();
    },
  },
  { name: 'trash', caption: 'The trash', address: '/trash', show: (page) => row(page, /Invoice/).click() },
  {
    name: 'sharing',
    caption: 'Folder permissions',
    address: '/files/Recipes',
    show: async (page) => {
      await button(page, 'Share').click();
      await text(page, 'Mira');
    },
  },
  {
    name: 'picker',
    caption: 'Choosing people to share with',
    address: '/files/Plans',
    show: async (page) => {
      await button(page, 'Share').click();
      await page.getByLabel('Names').fill('M');
      await page.getByRole('option', { name: 'Jörg Müller' }).waitFor();
    },
  },
  {
    name: 'link',
    caption: 'A link for people without an account',
    address: '/files/Plans',
    near: 'Create public link',
    show: async (page) => {
      await button(page, 'Share').click();
      await button(page, 'Create a public link').click();
      await page.getByLabel('Password (optional)').fill('open sesame');
      await page.getByLabel('Expires').selectOption('In a week');
    },
  },
  {
    name: 'guest',
    caption: 'The guest view of a link',
    address: ({ photosLink }) => photosLink,
    isPublic: true,
    show: (page) => row(page, /Harbour/).waitFor(),
  },
  {
    name: 'request',
    caption: 'A request for files',
    address: ({ requestLink }) => requestLink,
    isPublic: true,
    show: (page) => text(page, 'Mira Okafor asks you for files'),
  },
  {
    name: 'file',
    caption: 'A single file that is shared with you',
    address: ({ fileLink }) => fileLink,
    show: (page) => page.getByRole('img', { name: 'Finish line' }).waitFor(),
  },
  {
    name: 'favourites',
    caption: 'Favourites',
    address: '/favourites',
    show: (page) => text(page, 'garden.md'),
  },
  {
    name: 'links',
    caption: 'All your links',
    address: '/links',
    show: (page) => text(page, 'Anyone with the link'),
  },
  {
    name: 'shared',
    caption: 'Folders and files shared with you',
    address: '/shared',
    show: (page) => text(page, 'Choir'),
  },
  {
    name: 'inbox',
    caption: 'The inbox',
    address: '/inbox',
    hasMail: true,
    prepare: (_, household) => fillInbox(household),
    show: async (page) => {
      await text(page, 'mentioned you');
      await page.getByRole('link', { name: 'Inbox', exact: true }).waitFor();
      await page.locator('.notice').getByText('mentioned you').waitFor();
      await page.locator('.notice button').last().click();
    },
  },
  {
    name: 'account',
    caption: 'Account and storage use',
    address: '/account',
    show: (page) => text(page, 'would free up'),
  },
  {
    name: 'devices',
    caption: 'Devices and access keys',
    address: '/account',
    near: 'New API token',
    show: async (page) => {
      await text(page, 'would free up');
      await text(page, 'Nightly report');
    },
  },
  {
    name: 'first-steps',
    caption: "An administrator's first steps",
    address: '/',
    hasChecklist: true,
    show: (page) => text(page, /^Done$/),
  },
  {
    name: 'people',
    caption: 'Administration: people',
    address: '/administration/people',
    show: (page) => row(page, /Jörg/).waitFor(),
  },
  {
    name: 'person',
    caption: 'Administration: one person',
    address: '/administration/people/mira',
    show: (page) => text(page, 'Owner: Ann Lee'),
  },
  {
    name: 'leaver',
    caption: 'Administration: a person leaves',
    address: '/administration/people/mira',
    show: async (page) => {
      await button(page, 'Manage').click();
      await page.getByRole('menuitem', { name: 'Disable' }).click();
      await page.getByRole('combobox', { name: 'Successor' }).fill('Yuki');
      await page.getByRole('option', { name: 'Yuki' }).click();
    },
  },
  {
    name: 'import',
    caption: 'Administration: importing people',
    address: '/administration/people',
    show: async (page) => {
      await button(page, 'Import').click();
      await page
        .getByLabel('Paste a list')
        .fill("login,name,email\no'brien,Síle O'Brien,sile@example.org\nravi,Ravi Rao,ravi@example.org");
    },
  },
  {
    name: 'team',
    caption: 'Administration: a team folder',
    address: '/administration/teams',
    show: async (page) => {
      await page.getByRole('link', { name: 'Committee' }).click();
      await text(page, 'Mira Okafor');
    },
  },
  {
    name: 'all-links',
    caption: "Administration: everybody's links",
    address: '/administration/links',
    show: (page) => text(page, 'made by Mira Okafor'),
  },
  {
    name: 'rules',
    caption: 'Administration: what a new rule would stop',
    address: '/administration/rules',
    show: async (page) => {
      await page.getByLabel('Require a password for links').check();
      await button(page, 'Review and save').click();
      await text(page, 'Links that stop working');
    },
  },
  {
    name: 'directory',
    caption: 'Administration: directories',
    address: '/administration/directory',
    show: (page) => text(page, '/scim/v2'),
  },
  {
    name: 'group',
    caption: 'Administration: a group',
    address: '/administration/groups',
    show: async (page) => {
      await button(page, /boat-club/).click();
      await text(page, '3 members.');
    },
  },
  {
    name: 'audit',
    caption: 'Administration: audit log',
    address: '/administration/audit',
    show: (page) => row(page, /Disabled an account noor/).waitFor(),
  },
  {
    name: 'jobs',
    caption: 'Administration: indexing and thumbnails',
    address: '/administration/jobs',
    show: (page) => button(page, 'Retry').waitFor(),
  },
  {
    name: 'cluster',
    caption: 'Administration: the cluster, with a node that is down',
    address: '/administration/cluster',
    prepare: (page) => showThreeNodes(page, takeFirstNodeDown),
    show: async (page) => {
      await text(page, '1 problem');
      await text(page, 'MB/s');
    },
  },
  {
    name: 'refusal',
    caption: 'A missing folder',
    address: '/files/Letters/2027',
    show: (page) => text(page, 'does not exist'),
  },
  {
    name: 'offline',
    caption: 'Without a connection',
    address: '/',
    isChanging: true,
    show: async (page, { server }) => {
      await row(page, 'Plans').waitFor();
      await server.stop();
      await text(page, 'Not connected.');
    },
  },
];
