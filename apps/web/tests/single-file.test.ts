/** A file that is shared by itself counts as access everywhere. */
import { beforeEach, expect, test } from 'vitest';
import type { Role } from '../src/api/schema';
import { waitForHits } from './support/background';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import {
  blockLiveEditing,
  editorIn,
  expectShown,
  markedLines,
  openText,
  press,
  waitUntilSaved,
} from './support/editing';
import { cluster, page, setUpStage } from './support/stage';

const FILE = '/Private/notes.txt';

let ann: Person;
let dee: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  dee = await cluster.addPerson('dee', { name: 'Dee Hart' });
  await ann.home.mkdir('/Private');
  await ann.home.write(FILE, 'We meet at the pier');
});

const share = (role: Role) => ann.home.link(FILE, role, { with: dee.login, message: 'Please check this.' });

test('an editor types together with the owner, under her own name', async () => {
  const [forDee, forAnn] = [
    await openText(dee.api, await share('editor')),
    await openText(ann.api, `/look/files${FILE}`),
  ];
  await forDee.getByText('Please check this.').waitFor();
  await press(forDee, 'Control+End');
  await forDee.keyboard.type(' at nine');
  await expectShown(forAnn, 'We meet at the pier at nine');
  await waitUntilSaved(forDee);
  await expect.poll(() => ann.home.text(FILE)).toBe('We meet at the pier at nine');
  expect(JSON.stringify((await ann.home.versions(FILE))[0])).toContain(dee.login);
  expect(await forDee.content()).not.toContain('Private');
  await screenshot(forDee, 'single-file');
  await expectAccessible(forDee);
});

test('an editor saves the file where a proxy blocks live editing', async () => {
  await blockLiveEditing(page);
  await dee.api.lendTo(page);
  await page.goto(await share('editor'));
  await page.getByRole('button', { name: 'Edit', exact: true }).click();
  await press(page, 'Control+End', '!');
  await page.getByRole('button', { name: 'Save', exact: true }).click();
  await expect.poll(() => ann.home.text(FILE)).toBe('We meet at the pier!');
});

test('a commenter follows a mention to the file and comments on a passage, but cannot type', async () => {
  await share('commenter');
  const { id } = await ann.home.entry(FILE);
  await ann.api.post(`/comments/${id}`, { text: 'Is it right?', mentions: [dee.login] });
  await dee.api.lendTo(page);
  await page.goto('/files');
  await page
    .locator('.notice', { hasText: 'Ann Lee mentioned you in “notes.txt”.' })
    .getByRole('button', { name: 'Show' })
    .click();
  await page.locator('article[aria-current=true]').getByText('Is it right?').waitFor();
  await editorIn(page).waitFor();
  await press(page, 'Control+End', 'x', ...Array<string>(4).fill('Shift+ArrowLeft'));
  await page.getByRole('button', { name: 'Comment on the selection' }).click();
  await page.getByRole('textbox', { name: 'Write a comment' }).fill('Which one?');
  await page.keyboard.press('Control+Enter');
  await page.getByRole('article').filter({ hasText: 'Which one?' }).getByText('Dee Hart').waitFor();
  await expect.poll(() => markedLines(page)).toEqual(['We meet at the [pier]']);
  expect(await ann.home.text(FILE)).toBe('We meet at the pier');
});

test('search finds the file, and nothing beside it', async () => {
  await share('viewer');
  await ann.home.write('/Private/secret.txt', 'another pier');
  await waitForHits(ann.api, 'pier', 2);
  await dee.api.lendTo(page);
  await page.goto('/search?q=pier');
  await page.getByText('1 result', { exact: true }).waitFor();
  await page.getByText('Shared by Ann Lee').waitFor();
  await page.getByRole('link', { name: 'notes.txt' }).click();
  await expectShown(page, 'We meet at the pier');
});

test('an editor changes her own comments only, and is told who has locked the file', async () => {
  const { id } = await ann.home.entry(FILE);
  await ann.api.post(`/comments/${id}`, { text: 'Is it right?' });
  await ann.api.post('/locks', { path: FILE });
  const forDee = await openText(dee.api, await share('editor'));
  await forDee.locator('.live-state', { hasText: /^Locked by Ann Lee/ }).waitFor();
  await dee.api.post(`/comments/${id}`, { text: 'It is.' });
  expect(await dee.api.get(`/comments/${id}`)).toMatchObject({
    threads: [false, true].map((can) => ({ comments: [{ can_change: can, can_remove: can }] })),
  });
});

test('Post takes the first click while people are suggested, and a double click once', async () => {
  const { id } = await ann.home.entry(FILE);
  const forDee = await openText(dee.api, await share('commenter'));
  await forDee.getByRole('button', { name: /^Comments/ }).click();
  await forDee.getByRole('textbox', { name: 'Write a comment' }).pressSequentially('Too high @An');
  await forDee.getByRole('option', { name: /Ann Lee/ }).waitFor();
  const post = forDee.getByRole('button', { name: 'Post' });
  await post.click();
  await forDee.getByRole('article').getByText('Too high').waitFor();
  await forDee.getByRole('textbox', { name: 'Write a comment' }).fill('Once');
  await post.evaluate((button: HTMLElement) => {
    button.click();
    button.click();
  });
  await forDee.getByRole('article').getByText('Once').waitFor();
  expect(await ann.api.get(`/comments/${id}`)).toMatchObject({ threads: { length: 2 } });
});
