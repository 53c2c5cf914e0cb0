/** Whatever fails says so. */
import { beforeEach, expect, test } from 'vitest';
import { screenshot, takeErrors } from './support/browser';
import type { Person } from './support/cluster';
import { holdNext, interceptNext, refuseNext } from './support/routes';
import { cluster, page, setUpStage } from './support/stage';

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
  await ann.home.mkdir('/Work');
  await ann.home.write('/plan.txt', 'tiles');
  await ann.api.lendTo(page);
  await page.goto('/files');
  await page.getByRole('row', { name: 'Work' }).waitFor();
});

const click = (name: string) => page.getByRole('button', { name, exact: true }).click();
const problem = (text: string) => page.locator('.notice-problem').getByText(text);

async function choose(name: string, action: string) {
  await page.getByRole('row', { name }).click({ button: 'right' });
  await page.getByRole('menuitem', { name: action, exact: true }).click();
}

async function sendToWork(name: string, action: 'Copy' | 'Move') {
  await choose(name, action);
  await page.getByRole('dialog').getByRole('button', { name: 'Work' }).click();
  await click(`${action} here`);
}

test('a copy that fails says why', async () => {
  await sendToWork('Work', 'Copy');
  await problem('A folder cannot be put inside itself.').waitFor();
  await refuseNext(page, /^POST \/changes/, 'no_room');
  await sendToWork('plan.txt', 'Copy');
  await problem('Not enough storage.').waitFor();
  await interceptNext(page, /^POST \/changes/, (route) => route.abort());
  await sendToWork('plan.txt', 'Copy');
  await problem('The server cannot be reached.').waitFor();
  expect(await ann.home.names('/Work')).toEqual([]);
});

test('a change that fails after its dialog was closed says why, above any other dialog', async () => {
  const { held } = await holdNext(page, /^POST \/changes/);
  await click('New folder');
  await page.getByRole('textbox', { name: 'Name' }).fill('Work');
  await click('Create');
  const request = await held;
  await click('Cancel');
  await choose('plan.txt', 'Versions');
  await page.getByRole('dialog').waitFor();
  await request.continue();
  await page.locator(':popover-open').getByText('“Work” already exists.').waitFor();
  await screenshot(page, 'problem-above-dialog');
});

test('an uncaught error is shown, also before signing in, and reaches the stage from any tab', async () => {
  await page.context().clearCookies();
  const tab = await page.context().newPage();
  await tab.goto('/');
  await tab.getByRole('button', { name: 'Sign in' }).waitFor();
  await tab.addScriptTag({
    url: await serveScript('Promise.reject(new Error("lost")); throw new Error("thrown")'),
  });
  for (const text of ['lost', 'thrown']) await tab.locator('.notice-problem').getByText(text).waitFor();
  expect(takeErrors()).toEqual([expect.stringContaining('thrown'), expect.stringContaining('lost')]);
});

/** A page learns only of the errors of its own origin's scripts. */
async function serveScript(body: string): Promise<string> {
  await page
    .context()
    .route('**/fault.js', (route) => route.fulfill({ contentType: 'text/javascript', body }));
  return '/fault.js';
}

test('a deletion that loses the connection halfway says what was done and what was not', async () => {
  await ann.home.copy('/plan.txt', ...Array.from({ length: 500 }, (_, at) => `/Work/${at}.txt`));
  await ann.home.copy('/plan.txt', '/Work/y.txt', '/Work/z.txt');
  await page.goto('/files/Work');
  await page.getByText('502 files').waitFor();
  await page.locator('[role=grid][aria-rowcount="503"]').press('Control+a');
  // The later route is asked first.
  await interceptNext(page, /^POST \/changes/, (route) => route.abort());
  await interceptNext(page, /^POST \/changes/, (route) => route.continue());
  await page.keyboard.press('Delete');
  await page.getByText('500 items moved to the trash.').waitFor();
  await problem('2 items could not be deleted.').waitFor();
  expect(await ann.home.names('/Work')).toEqual(['y.txt', 'z.txt']);
});
