import { readFile } from 'node:fs/promises';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { cluster, page, setUpStage } from './support/stage';
import { Tree } from './support/tree';

let ann: Person;
let bob: Person;

setUpStage();
beforeEach(async () => {
  [ann, bob] = [await cluster.addPerson('ann'), await cluster.addPerson('bob')];
  await ann.home.mkdir('/Work/Team');
  await ann.home.write('/Work/Team/plan.txt', 'tiles');
  await ann.home.share('/Work/Team', { [bob.login]: 'editor' });
});

const row = (name: RegExp) => page.getByRole('row', { name });

async function open(address: string, person = ann) {
  await page.goto(address);
  await signIn(page, person.login);
}

test('a file that is deleted in a shared folder is in the one trash, and can be deleted forever', async () => {
  await open('/files/Work/Team');
  await row(/plan/).click();
  await page.keyboard.press('Delete');
  await page.getByText('“plan.txt” moved to the trash.').waitFor();
  await page.getByRole('link', { name: 'Trash' }).click();
  await page.getByText('Deleted items are kept for 30 days.').waitFor();
  await row(/plan.*\/Work\/Team/).click();
  await page.getByRole('button', { name: 'Delete forever' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete forever' }).click();
  await page.getByText('The trash is empty').waitFor();
});

test('deleting a folder with a shared one in it asks first, and the trash can be emptied', async () => {
  await open('/files');
  await row(/Work/).click();
  await page.keyboard.press('Delete');
  await page.getByText('Everyone else will lose access to “Team”').waitFor();
  await screenshot(page, 'end-of-access');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Cancel' }).click();
  expect(await ann.home.names('/')).toEqual(['Work']);
  await row(/Work/).press('Delete');
  await page.getByRole('dialog').getByRole('button', { name: 'Delete' }).click();
  await page.getByText('“Work” moved to the trash.').waitFor();
  await page.getByRole('link', { name: 'Trash' }).click();
  await row(/Work.*5 B/).waitFor();
  await screenshot(page, 'one-trash');
  await page.getByRole('button', { name: 'Empty trash' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete forever' }).click();
  await page.getByText('The trash is empty').waitFor();
});

test('the trash includes received folders that are not in My files', async () => {
  await bob.home.write('/own.txt', 'mine');
  await bob.home.remove('/own.txt');
  await ann.home.remove('/Work/Team/plan.txt');
  await open('/trash', bob);
  await row(/plan.txt Shared with me \/ Team/).click();
  expect(await page.getByRole('row').allTextContents()).toEqual([
    expect.any(String),
    expect.stringContaining('plan.txt'),
    expect.stringContaining('own.txt'),
  ]);
  await screenshot(page, 'trash-received');
  expect(await page.getByRole('button', { name: 'Delete forever' }).count()).toBe(0);
  await page.getByRole('button', { name: 'Empty trash' }).click();
  await page.getByText('What was deleted from the folders of others stays.').waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Delete forever' }).click();
  await row(/own.txt/).waitFor({ state: 'detached' });
  await page.getByRole('button', { name: 'Restore', exact: true }).click();
  await page.getByText('The trash is empty').waitFor();
  expect(await ann.home.text('/Work/Team/plan.txt')).toBe('tiles');
});

test('deleting a linked file asks first', async () => {
  await ann.home.write('/Work/offer.txt', 'ten');
  await ann.home.link('/Work/offer.txt', 'viewer');
  await ann.home.move('/Work/offer.txt', '/Work/final.txt');
  await open('/files/Work');
  await row(/final/).click();
  await page.keyboard.press('Delete');
  await page.getByText('Everyone else will lose access to “final.txt”').waitFor();
});

test("in somebody else's folder, deleting asks first only for what has members or links", async () => {
  const ns = await ann.home.share('/Work/Team', { [bob.login]: 'manager' });
  await ann.home.mkdir('/Work/Team/Drafts', '/Work/Team/Press', '/Work/Team/Old/Prices');
  await ann.home.share('/Work/Team/Press', { [(await cluster.addAccount('mira')).login]: 'viewer' });
  await ann.home.link('/Work/Team/plan.txt', 'viewer');
  await new Tree(bob.api, ns).link('/Old/Prices', 'viewer');
  await open(`/shared/${ns}`, bob);
  for (const [name, exposed] of Object.entries({ Press: 'Press', plan: 'plan.txt', Old: 'Prices' })) {
    await row(new RegExp(name)).click();
    await page.keyboard.press('Delete');
    await page.getByText(`Everyone else will lose access to “${exposed}”`).waitFor();
    await page.getByRole('button', { name: 'Cancel' }).click();
  }
  await row(/Drafts/).click();
  await page.keyboard.press('Delete');
  await page.getByText('“Drafts” moved to the trash.').waitFor();
  expect(await ann.home.names('/Work/Team')).toEqual(['Old', 'Press', 'plan.txt']);
});

test('a received folder is added to My files', async () => {
  await bob.home.mkdir('/Team');
  await open('/shared', bob);
  await page.getByRole('button', { name: 'Add Team to My files' }).click();
  await page.getByText('“Team (2)” is in My files.').waitFor();
  expect(await bob.home.text('/Team (2)/plan.txt')).toBe('tiles');
});

test('a selection that is too long for a URL is downloaded, with the shared folder in it', async () => {
  const names = Array.from({ length: 40 }, (_, number) => `${number}`.padEnd(240, 'x'));
  await Promise.all(names.map((name) => ann.home.write(`/Work/${name}`, '')));
  await open('/files/Work');
  await row(/Team/).click();
  await page.keyboard.press('Control+a');
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: 'Download' }).click();
  const archive = await readFile(await (await download).path(), 'latin1');
  expect([...names, 'Team/plan.txt'].filter((name) => !archive.includes(name))).toEqual([]);
});

test('the trash is filtered by name and folder', async () => {
  await ann.home.write('/Work/Résumé.txt', 'me');
  for (const path of ['/Work/Résumé.txt', '/Work/Team/plan.txt']) await ann.home.remove(path);
  await open('/trash');
  await row(/plan/).waitFor();
  const [filter, names] = [page.getByLabel('Find in the trash'), page.locator('.entry-text > .name')];
  await filter.fill('resume');
  await expect.poll(() => names.allTextContents()).toEqual(['Résumé.txt']);
  await filter.fill('txt team');
  await expect.poll(() => names.allTextContents()).toEqual(['plan.txt']);
  await screenshot(page, 'trash-filter');
  await expectAccessible(page);
  await filter.fill('nothing');
  await page.getByText('No matches found.').waitFor();
});
