import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import { editorIn, expectShown, markedLines, openText, press, waitUntilSaved } from './support/editing';
import { png } from './support/samples';
import { cluster, page, setUpStage } from './support/stage';

const FILE = '/Club/notes.txt';
const TEXT = 'Saved 0 times\nWe meet at the pier\nAnn:\nBob:';

let ann: Person;
let bob: Person;
let ns: string;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await ann.home.mkdir('/Club');
  await ann.home.write(FILE, TEXT);
  ns = await ann.home.share('/Club', { [bob.login]: 'editor' });
});

const openAsAnn = () => openText(ann.api, `/look/files${FILE}`);
const openAs = ({ api }: Person) => openText(api, `/look/shared/${ns}/notes.txt`);
const button = (each: Page, name: string) => each.getByRole('button', { name, exact: true });
const field = (each: Page) => each.getByRole('textbox', { name: 'Write a comment' });
const thread = (each: Page) => each.getByRole('complementary', { name: 'Comments' }).getByRole('article');

/** Starts a comment on "the pier". */
async function selectPassage(each: Page) {
  await press(each, 'Control+Home', 'ArrowDown', 'End', ...Array<string>(8).fill('Shift+ArrowLeft'));
  await each.keyboard.press('Control+Alt+m');
  await field(each).waitFor();
}

async function post(each: Page, text: string) {
  await each.keyboard.type(text);
  await each.keyboard.press('Control+Enter');
  await thread(each).getByRole('paragraph').getByText(text).waitFor();
}

test('saves from outside merge with typing, and a comment stays on its passage', async () => {
  const [forAnn, forBob] = [await openAsAnn(), await openAs(bob)];
  await selectPassage(forAnn);
  await post(forAnn, 'Which one?');
  await press(forAnn, 'Control+End', 'ArrowUp', 'End');
  await press(forBob, 'Control+End');
  let [saveCount, typed] = [0, ''];
  while (saveCount < 20) {
    const word = ` w${typed.length}`;
    // The quote appears earlier too, so a search for it would find the wrong place.
    const change = (text: string) =>
      text
        .replace(/^.*/, `Saved ${saveCount + 1} times on the pier`)
        .replace(/We \w+/, `We meet${saveCount + 1}`);
    const [isSaved] = await Promise.all([
      ann.home.rewrite(FILE, change),
      forAnn.keyboard.type(word),
      forBob.keyboard.type(word),
    ]);
    if (isSaved) saveCount += 1;
    typed += word;
  }
  const merged = `Saved 20 times on the pier\nWe meet20 at the pier\nAnn:${typed}\nBob:${typed}`;
  for (const each of [forAnn, forBob]) {
    await expectShown(each, merged);
    await waitUntilSaved(each);
    await expect.poll(() => markedLines(each)).toEqual(['We meet20 at [the pier]']);
  }
  await expect.poll(() => ann.home.text(FILE)).toBe(merged);
  expect(await ann.api.get('/conflicts')).toMatchObject({ conflicts: [] });
  await forBob.reload();
  await expect.poll(() => markedLines(forBob)).toEqual(['We meet20 at [the pier]']);
});

test('a comment on a file that nobody has edited stays on its passage', async () => {
  await ann.home.write(FILE, TEXT.replace('times', 'times on the pier'));
  const forAnn = await openAsAnn();
  await selectPassage(forAnn);
  await post(forAnn, 'Which one?');
  await ann.home.rewrite(FILE, (text) => text.replace('We meet', 'All of us meet'));
  await expect.poll(() => markedLines(forAnn)).toEqual(['All of us meet at [the pier]']);
});

test('a comment says that its passage is gone, and marks no other', async () => {
  await ann.home.write(FILE, TEXT.replace('times', 'times on the pier'));
  const forAnn = await openAsAnn();
  await selectPassage(forAnn);
  await post(forAnn, 'Delete this');
  await press(forAnn, 'Control+Home', 'ArrowDown', 'End', ...Array<string>(8).fill('Backspace'));
  const note = forAnn.getByText('A commented passage is no longer in the text: “the pier”');
  await note.waitFor();
  await screenshot(forAnn, 'comments-gone');
  await waitUntilSaved(forAnn);
  const forBob = await openAs(bob);
  await button(forBob, 'Comments').click();
  await forBob.getByText('no longer in the text').waitFor();
  expect(await markedLines(forBob)).toEqual([]);
  await forAnn.keyboard.type('the pier');
  await note.waitFor({ state: 'detached' });
  await expect.poll(() => markedLines(forBob)).toEqual(['We meet at [the pier]']);
});

test('a thread is answered, edited, resolved and deleted', async () => {
  const [forAnn, forBob] = [await openAsAnn(), await openAs(bob)];
  await selectPassage(forAnn);
  await post(forAnn, 'Which one?');
  await editorIn(forBob).locator('mark').click();
  await button(forBob, 'Reply').click();
  await post(forBob, 'The old one');
  await button(forBob, 'Edit comment').click();
  await forBob.getByRole('textbox', { name: 'Edit comment' }).clear();
  await post(forBob, 'The new one');
  await thread(forAnn).getByText('The new one').waitFor();
  await thread(forAnn).getByText('edited').waitFor();
  await screenshot(forAnn, 'comments');
  await expectAccessible(forAnn);
  await button(forAnn, 'Mark as resolved').click();
  await thread(forBob).getByText('Resolved').waitFor();
  await expect.poll(() => markedLines(forBob)).toEqual([]);
  expect(await button(forBob, 'Delete comment').count()).toBe(1);
  await button(forAnn, 'Delete comment').first().click();
  await button(forAnn, 'Delete').click();
  await forBob.getByText('No comments yet').waitFor();
});

test('a mention is offered for, and reaches, only people with access', async () => {
  const outsider = await cluster.addPerson(`${bob.login}by`, { name: 'Bobby Outside' });
  const known = await ann.api.get('/people', { q: bob.login });
  expect(known).toMatchObject({ people: [{ login: bob.login }, { login: outsider.login }] });
  const forAnn = await openAsAnn();
  await selectPassage(forAnn);
  await forAnn.keyboard.type(`@${bob.login}`);
  await expect.poll(() => forAnn.getByRole('option').allTextContents()).toEqual([`Bob Ray ${bob.login}`]);
  await screenshot(forAnn, 'comments-mention');
  await expectAccessible(forAnn);
  await forAnn.keyboard.press('Enter');
  await post(forAnn, `and @${outsider.login}, which one?`);
  await forAnn.getByText(`Not notified: ${outsider.login}.`).last().waitFor();
  expect(await outsider.api.get('/mentions')).toEqual({ mentions: [] });

  await bob.api.lendTo(page);
  await page.goto('/files');
  const notice = page.locator('.notice', { hasText: 'Ann Lee mentioned you in “notes.txt”.' });
  await notice.getByRole('button', { name: 'Show' }).click();
  await thread(page).getByText(`@Bob Ray and @${outsider.login}`).waitFor();
  expect(await thread(page).getAttribute('aria-current')).toBe('true');
  await expect.poll(() => markedLines(page)).toEqual(['We meet at [the pier]']);
  await expect.poll(() => bob.api.get('/mentions')).toEqual({ mentions: [] });
});

test('a draft outlasts its panel, but not its posting', async () => {
  const forAnn = await openAsAnn();
  const reopen = async () => {
    await button(forAnn, 'Comments').click();
    await field(forAnn).waitFor({ state: 'detached' });
    await button(forAnn, 'Comments').click();
  };
  await button(forAnn, 'Comments').click();
  await field(forAnn).fill('Half a');
  await reopen();
  await field(forAnn).press('End');
  await post(forAnn, ' thought');
  await thread(forAnn).getByText('Half a thought').waitFor();
  await expect.poll(() => field(forAnn).inputValue()).toBe('');
});

test('a commenter comments but does not edit, and a viewer only reads', async () => {
  const mira = await cluster.addPerson('mira');
  await ann.home.share('/Club', { [bob.login]: 'commenter', [mira.login]: 'viewer' });
  const [forBob, forMira] = [await openAs(bob), await openAs(mira)];
  await forBob.getByText('Can comment').waitFor();
  expect(await button(forBob, 'Comment on the selection').count()).toBe(0);
  await press(forBob, 'x', 'Control+Home', 'ArrowDown', 'End', 'Shift+Home');
  await screenshot(forBob, 'comments-selection');
  await button(forBob, 'Comment on the selection').click();
  await field(forBob).waitFor();
  await post(forBob, 'Which one?');
  await expectShown(forBob, TEXT);
  await editorIn(forMira).locator('mark').click();
  await thread(forMira).getByText('Which one?').waitFor();
  await press(forMira, 'Control+a');
  const offers = forMira.getByRole('button', { name: /Reply|resolved|selection|Post| comment$/ });
  expect(await offers.count()).toBe(0);
  expect(await ann.home.versions(FILE)).toHaveLength(1);
});

test('a picture gets a comment on a phone', async () => {
  await ann.home.write('/Club/boat.png', png(600, 400));
  await page.setViewportSize({ width: 390, height: 844 });
  await ann.api.lendTo(page);
  await page.goto('/look/files/Club/boat.png');
  await button(page, 'Comments').click();
  await field(page).focus();
  await post(page, 'A fine boat');
  await screenshot(page, 'comments-phone');
  await expectAccessible(page);
  expect(await page.locator('.preview').evaluate(({ scrollWidth }) => scrollWidth)).toBe(390);
});

test('signing out asks about an unposted comment, and the browser may save no field', async () => {
  const forAnn = await openAsAnn();
  await selectPassage(forAnn);
  await forAnn.keyboard.type('Not yet');
  await editorIn(forAnn).focus();
  await forAnn.keyboard.press('Control+f');
  await forAnn.keyboard.type('pier');
  const typedIn = await forAnn
    .locator('input, textarea')
    .evaluateAll((all: HTMLInputElement[]) => all.map(({ value, autocomplete }) => [value, autocomplete]));
  expect(typedIn).toContainEqual(['Not yet', 'off']);
  expect(typedIn).toContainEqual(['pier', 'off']);

  await button(forAnn, 'Back to folder').click();
  await forAnn.locator('button.me').click();
  await forAnn.getByRole('menuitem', { name: 'Sign out' }).click();
  await forAnn.getByText('You have typed a comment and not posted it.').waitFor();
  await button(forAnn, 'Discard and sign out').click();
  await button(forAnn, 'Sign in').waitFor();
});
