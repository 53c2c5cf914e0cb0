import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import {
  connectStockClient,
  DOCUMENTS,
  editorIn,
  expectShown,
  openText,
  press,
  shownText,
  waitUntilSaved,
} from './support/editing';
import { LiveLine } from './support/live';
import { png } from './support/samples';
import { cluster, page, setUpStage } from './support/stage';

const FILE = '/Club/notes.txt';
const TEXT = 'first\nsecond\nthird';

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

const openAs = ({ api }: Person) => openText(api, `/look/shared/${ns}/notes.txt`);
const expectFile = (text: string) => expect.poll(() => ann.home.text(FILE)).toBe(text);
const cursorsIn = async (each: Page) => (await each.locator('.peer-caret').allTextContents()).sort();
const share = (person: Person, role: 'viewer' | 'editor') =>
  ann.home.share('/Club', { [person.login]: role });

/** Opens the file in the stage's window, with a connection that the test can interrupt. */
async function openTapped({ api }: Person, address: string): Promise<LiveLine> {
  const line = await LiveLine.tap(page, DOCUMENTS);
  await api.lendTo(page);
  await page.goto(address);
  await expectShown(page, TEXT);
  return line;
}

async function append(each: Page, text: string) {
  await press(each, 'Control+End');
  await each.keyboard.type(text);
}

test('three people type at once, see each other, and undo only their own edits', async () => {
  const mira = await cluster.addPerson('mira', { name: 'Mira Okafor' });
  await share(mira, 'editor');
  const pages = [
    await openText(ann.api, `/look/files${FILE}`),
    await openAs(bob),
    await openAs(mira),
  ] as const;
  const [forAnn, forBob, forMira] = pages;
  await press(forAnn, 'Control+Home', 'End');
  await press(forBob, 'Control+Home', 'ArrowDown', 'End');
  await press(forMira, 'Control+End');
  await Promise.all([
    forAnn.keyboard.type(' by Ann'),
    forBob.keyboard.insertText(' by Bob 👋'),
    forMira.keyboard.type(' by Mira, naïve'),
  ]);
  const all = 'first by Ann\nsecond by Bob 👋\nthird by Mira, naïve';
  for (const each of pages) await Promise.all([expectShown(each, all), waitUntilSaved(each)]);
  await expectFile(all);
  await expect.poll(() => cursorsIn(forAnn)).toEqual(['Bob Ray', 'Mira Okafor']);
  await expect.poll(() => cursorsIn(forBob)).toEqual(['Ann Lee', 'Mira Okafor']);
  await forAnn.getByRole('img', { name: /^Also here: (?=.*Bob Ray)(?=.*Mira Okafor)/ }).waitFor();
  await press(forMira, 'Shift+Home');
  await expect.poll(() => forAnn.locator('.peer-selection').textContent()).toBe('third by Mira, naïve');
  await screenshot(forAnn, 'together');
  await expectAccessible(forAnn);

  await append(forAnn, '!');
  await expectShown(forBob, `${all}!`);
  await press(forBob, 'Control+z', 'Control+z');
  await expectFile('first by Ann\nsecond\nthird by Mira, naïve!');
  await forMira.close();
  await forAnn.getByRole('img', { name: 'Also here: Bob Ray', exact: true }).waitFor();
  await expect.poll(() => cursorsIn(forAnn)).toEqual(['Bob Ray']);
});

test('"Saved" appears only once the server has acknowledged the edits', async () => {
  const line = await openTapped(ann, `/look/files${FILE}`);
  expect(await page.locator('.live-state').textContent()).toBe('');
  line.mute();
  await append(page, '!');
  await expectFile(`${TEXT}!`);
  await page.getByText('Not saved yet').waitFor();
  await line.cut();
  line.mend();
  await waitUntilSaved(page);
  await append(page, '?');
  await expectFile(`${TEXT}!?`);
});

test.for([
  ['edited live', true],
  ['saved from outside', false],
] as const)('offline edits survive a closed tab, and merge with a file that was %s', async ([, isLive]) => {
  const line = await openTapped(ann, `/look/files${FILE}`);
  await line.cut();
  await append(page, ' offline');
  await page.getByText('This browser keeps them').waitFor();
  await screenshot(page, 'together-offline');
  await expectAccessible(page);
  await page.close();
  if (isLive) {
    const forBob = await openAs(bob);
    await press(forBob, 'Control+Home');
    await forBob.keyboard.type('The ');
  } else await ann.home.write(FILE, `The ${TEXT}`);
  await expectFile(`The ${TEXT}`);
  const tab = await page.context().newPage();
  await tab.goto('/files');
  await tab.getByText('Your offline changes to “notes.txt” were saved.').waitFor();
  await expectFile(`The ${TEXT} offline`);
});

test('typed text survives a reload and an expired session', async () => {
  const line = await LiveLine.tap(page, DOCUMENTS);
  await page.goto(`/look/files${FILE}`);
  await signIn(page, ann.login);
  await expectShown(page, TEXT);
  await line.cut();
  await append(page, ' one');
  await page.getByText('This browser keeps them').waitFor();
  await page.reload();
  await expectShown(page, `${TEXT} one`);
  await append(page, ' two');
  await ann.api.send('DELETE', '/devices');
  line.mend();
  await signIn(page, ann.login);
  await expectFile(`${TEXT} one two`);
  await expectShown(page, `${TEXT} one two`);
});

test('text that can no longer be saved is offered to copy', async () => {
  const line = await openTapped(bob, `/look/shared/${ns}/notes.txt`);
  await line.cut();
  await append(page, ' too late');
  await share(bob, 'viewer');
  line.mend();
  expect(await page.getByLabel('Your text, to copy').inputValue()).toBe(`${TEXT} too late`);
  await screenshot(page, 'together-refused');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Discard changes' }).click();
  await page.getByText('Can view').last().waitFor();
  await expectShown(page, TEXT);
  expect(await ann.home.text(FILE)).toBe(TEXT);
});

test('typing goes on when somebody else renames the file', async () => {
  const forBob = await openAs(bob);
  await append(forBob, ' before');
  await ann.home.move(FILE, '/Club/minutes.txt');
  await forBob.getByRole('dialog', { name: 'minutes.txt' }).waitFor();
  await forBob.keyboard.type(' after');
  await expect.poll(() => ann.home.text('/Club/minutes.txt')).toBe(`${TEXT} before after`);
});

test('a viewer follows live, and changes nothing', async () => {
  await share(bob, 'viewer');
  const [forAnn, forBob] = [await openText(ann.api, `/look/files${FILE}`), await openAs(bob)];
  await append(forAnn, ' live');
  await expectShown(forBob, `${TEXT} live`);
  await expect.poll(() => cursorsIn(forBob)).toEqual(['Ann Lee']);
  await press(forBob, 'x', 'Enter', 'Delete', 'Control+z');
  await append(forAnn, '!');
  await expectShown(forBob, `${TEXT} live!`);
  await expectFile(`${TEXT} live!`);
});

test('a guest joins by an editor link', async () => {
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  const guest = await openText(undefined, `/look${await ann.home.link('/Club', 'editor')}/notes.txt`);
  await append(guest, ' by a guest');
  await expectShown(forAnn, `${TEXT} by a guest`);
  await expect.poll(() => cursorsIn(forAnn)).toEqual(['A guest']);
  await append(forAnn, ', thanks');
  await expectShown(guest, `${TEXT} by a guest, thanks`);
  await expectFile(`${TEXT} by a guest, thanks`);
  expect(await guest.getByRole('button', { name: /^Comment/ }).count()).toBe(0);
});

test('a stock y-websocket client edits the same file', async () => {
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  const { text, awareness } = await connectStockClient(bob.api, (await ann.home.entry(FILE)).id);
  expect(text.toJSON()).toBe(TEXT);
  awareness.setLocalStateField('user', { name: 'Somebody else' });
  await forAnn.getByRole('img', { name: 'Also here: Bob Ray' }).waitFor();
  text.insert(0, 'The ');
  await append(forAnn, '!');
  await expectShown(forAnn, `The ${TEXT}!`);
  await expect.poll(() => text.toJSON()).toBe(`The ${TEXT}!`);
  await expectFile(`The ${TEXT}!`);
});

test('Markdown is written on a phone, with the toolbar', async () => {
  await ann.home.write('/Club/plan.md', '# Plan\n\n- [ ] Rope\n\nSoon');
  const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, colorScheme: 'dark' } as const;
  const forAnn = await openText(ann.api, '/look/files/Club/plan.md', phone);
  const forBob = await openText(bob.api, `/look/shared/${ns}/plan.md`);
  await press(forBob, 'Control+Home', 'End');
  await editorIn(forAnn).getByRole('checkbox', { name: 'Rope' }).tap();
  await press(forAnn, 'Control+End', 'Shift+Home');
  await forAnn.getByRole('button', { name: 'Bold' }).tap();
  await press(forAnn, 'Control+End', 'Enter');
  const image = { name: 'boat.png', mimeType: 'image/png', buffer: png(300, 200) };
  await forAnn.locator('.formats input').setInputFiles(image);
  await expect
    .poll(() => ann.home.text('/Club/plan.md'))
    .toBe(
      `# Plan\n\n- [x] Rope\n\n**Soon**\n![boat](data:image/png;base64,${image.buffer.toString('base64')})`,
    );
  const shown = editorIn(forBob).getByRole('img', { name: 'boat' });
  await expect.poll(() => shown.evaluate((each: HTMLImageElement) => each.naturalWidth)).toBe(300);
  expect(await shownText(forBob)).toContain('\nSoon\n');
  await screenshot(forAnn, 'together-phone');
  expect((await forAnn.locator('.preview-bar').boundingBox())?.height).toBeLessThan(72);
  await expectAccessible(forAnn);
  expect(await forAnn.locator('.preview').evaluate(({ scrollWidth }) => scrollWidth)).toBe(390);
  expect((await forAnn.getByRole('heading', { name: 'plan.md' }).boundingBox())?.width).toBeGreaterThan(100);
});

test('editors are told when a save from outside could not be merged', async () => {
  await ann.home.write('/Club/run.py', 'one');
  const forBob = await openText(bob.api, `/look/shared/${ns}/run.py`);
  const { id } = await ann.home.entry('/Club/run.py');
  await ann.api.post(`/collab/${id}`, { base: 'none', text: 'two' });
  await forBob.getByText('could not be merged').waitFor();
  await expectAccessible(forBob);
  await forBob.getByRole('link', { name: 'Compare them' }).click();
  await forBob.getByRole('heading', { name: 'Club/run.py' }).waitFor();
  await forBob.getByRole('button', { name: 'Keep this version' }).last().click();
  await expect.poll(() => ann.home.text('/Club/run.py')).toBe('two');
});

test('undo takes back all of a word from an input method', async () => {
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  const input = await forAnn.context().newCDPSession(forAnn);
  await press(forAnn, 'Control+End');
  await input.send('Input.imeSetComposition', { text: 'nihao', selectionStart: 5, selectionEnd: 5 });
  await expectFile(`${TEXT}nihao`);
  await input.send('Input.insertText', { text: '你好' });
  await expectFile(`${TEXT}你好`);
  await forAnn.keyboard.press('Control+z');
  await expectFile(TEXT);
});

test("a download has the text on screen, with the file's line endings", async () => {
  await ann.home.write(FILE, 'first\r\nsecond');
  const line = await LiveLine.tap(page, DOCUMENTS);
  await ann.api.lendTo(page);
  await page.goto(`/look/files${FILE}`);
  await expectShown(page, 'first\nsecond');
  await line.cut();
  await append(page, '\nthird');
  const download = page.waitForEvent('download');
  await page.getByRole('button', { name: /^Download/ }).click();
  expect(readFileSync(await (await download).path(), 'utf8')).toBe('first\r\nsecond\r\nthird');
});

test('typing does not go on in a file that is moved over the open one', async () => {
  await ann.home.write('/Club/other.txt', 'other');
  const forBob = await openAs(bob);
  await append(forBob, ' typed');
  await waitUntilSaved(forBob);
  await ann.api.post('/changes', {
    changes: [{ op: 'move', path: '/Club/other.txt', to: FILE, replace: true }],
  });
  await forBob.getByText('Another file has replaced this one').waitFor();
  await forBob.keyboard.type('more');
  await forBob.getByRole('button', { name: 'Open the new file' }).click();
  await expectShown(forBob, 'other');
});

test('a burst of typing is one row among the versions', async () => {
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  const forBob = await openText(bob.api, `/look/shared/${ns}${FILE.slice('/Club'.length)}`);
  for (const [each, key] of [
    [forAnn, '1'],
    [forBob, '2'],
    [forAnn, '3'],
  ] as const) {
    await press(each, 'Control+End', key);
    await expect.poll(() => ann.home.text(FILE)).toContain(key);
  }
  await forAnn.getByRole('button', { name: 'More file options' }).click();
  await forAnn.getByRole('menuitem', { name: 'Versions' }).click();
  const burst = forAnn.getByRole('button', { name: '2 versions just before, by Bob Ray, Ann Lee' });
  await burst.waitFor();
  const rows = forAnn.getByRole('button', { name: 'Download this version' });
  expect(await rows.count()).toBe(2);
  await screenshot(forAnn, 'versions-burst');
  await expectAccessible(forAnn);
  await burst.click();
  await expect.poll(() => rows.count()).toBe(4);
});
