import { readFileSync } from 'node:fs';
import type { BrowserContextOptions } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { blockLiveEditing, waitUntilSaved } from './support/editing';
import { LiveLine } from './support/live';
import { pdf } from './support/pdf';
import { logRequests, refuseNext } from './support/routes';
import { office, png, wav } from './support/samples';
import { privateValues, signOutDuringNext } from './support/sign-out';
import { cluster, files, page, reopen, setUpStage } from './support/stage';
import type { Tree } from './support/tree';

let ann: Person;
let home: Tree;

const put = (name: string, bytes: Buffer | string, type: string) =>
  home.write(`/${name}`, bytes, { type, modified: Date.now() - 1e8 });

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  home = ann.home;
});

async function open(name: string, options?: BrowserContextOptions) {
  if (options !== undefined) await reopen(options);
  await page.goto(`/look/files/${encodeURIComponent(name)}`);
  await signIn(page, ann.login);
  await view().waitFor();
}

const view = () => page.locator('.preview');
const title = () => view().getByRole('heading', { level: 1 });
const titled = (name: string) => expect.poll(() => title().textContent()).toBe(name);

test('the user steps through the pictures in a folder and returns to it', async () => {
  await home.mkdir('/Album');
  await put('a 1.png', png(1200, 800), 'image/png');
  await put('b <2>.png', png(600, 900, 40), 'image/png');
  await put(
    'c.svg',
    '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 40 30"><circle cx="20" cy="15" r="12" fill="teal"/></svg>',
    'image/svg+xml',
  );
  await open('a 1.png');
  const shown = (name: string) => page.getByRole('img', { name }).waitFor();
  await shown('a 1.png');
  await view().getByText('1 of 3').waitFor();
  await screenshot(page, 'picture');
  await expectAccessible(page);
  await page.keyboard.press('ArrowLeft');
  await page.keyboard.press('ArrowRight');
  await shown('b <2>.png');
  await titled('b <2>.png');
  await view().getByRole('button', { name: 'Next file' }).click();
  await shown('c.svg');
  await screenshot(page, 'drawing');
  await page.keyboard.press('ArrowRight');
  await view().getByText('3 of 3').waitFor();
  await page.reload();
  await shown('c.svg');
  await page.keyboard.press('Escape');
  await page.getByRole('row', { name: 'Album' }).waitFor();
  expect(new URL(page.url()).pathname).toBe('/files');
  await expect.poll(() => page.evaluate(() => document.activeElement?.role)).toBe('grid');
});

test('a picture can be enlarged and moved', async () => {
  await put('map.png', png(3000, 1500), 'image/png');
  await open('map.png');
  const image = page.getByRole('img', { name: 'map.png' });
  const width = async () => (await image.boundingBox())?.width ?? 0;
  await expect.poll(width).toBe(1240);
  await page.keyboard.press('+');
  await expect.poll(width).toBe(1860);
  await page.keyboard.press('0');
  await expect.poll(width).toBe(1240);
  await image.dblclick({ position: { x: 200, y: 200 } });
  await expect.poll(width).toBe(3100);
  const before = await image.boundingBox();
  await page.mouse.move(600, 400);
  await page.mouse.down();
  await page.mouse.move(500, 380, { steps: 3 });
  await page.mouse.up();
  await expect.poll(async () => (await image.boundingBox())?.x).toBe((before?.x ?? 0) - 100);
  await page.mouse.wheel(0, 5000);
  await expect.poll(width).toBe(1240);
});

test('audio plays from the chosen position', async () => {
  await put('talk.wav', wav(600), 'audio/wav');
  await open('talk.wav');
  const player = page.locator('audio');
  await expect.poll(() => player.evaluate((audio: HTMLAudioElement) => audio.duration)).toBe(600);
  await player.evaluate((audio: HTMLAudioElement) => {
    audio.currentTime = 500;
  });
  await expect.poll(() => player.evaluate((audio: HTMLAudioElement) => audio.seekable.end(0))).toBe(600);
  await expect
    .poll(() => player.evaluate((audio: HTMLAudioElement) => !audio.seeking && audio.currentTime))
    .toBe(500);
  await screenshot(page, 'sound');
  await expectAccessible(page);
});

const CODE = `/** Says hello. */
export function greet(name: string): string {
  const time = new Date().getHours(); // 0 to 23
  return time < 12 ? \`Good morning, \${name}\` : 'Hello';
}
`;

test('text is shown correctly in any common encoding', async () => {
  await put('greet.ts', CODE, 'video/vnd.dlna.mpeg-tts');
  await put('old.txt', Buffer.from('Gr\xfc\xdfe, 10 \x80\r\nzweite', 'latin1'), 'text/plain');
  await put('wide.txt', Buffer.from('\ufeffשלום, world', 'utf16le'), 'text/plain');
  await put('unknown', Buffer.from([0x7f, 0x45, 0x4c, 0x46, 0, 0, 0, 1]), '');
  await put('vast.log', Buffer.alloc(5_000_001, 'x'), 'text/plain');
  const requests = logRequests(page);
  await open('greet.ts');
  await view().getByText('greet').last().waitFor();
  await view().getByText('export').waitFor();
  await view().getByText('1 of 5').waitFor();
  await screenshot(page, 'code');
  await expectAccessible(page);
  await page.keyboard.press('ArrowRight');
  await view().getByText('Grüße, 10 €').waitFor();
  await page.keyboard.press('ArrowRight');
  await titled('unknown');
  await view().getByRole('button', { name: 'Download', exact: true }).waitFor();
  await screenshot(page, 'plain');
  await expectAccessible(page);
  await page.keyboard.press('ArrowRight');
  await view().getByText('Text files over 5 MB cannot be previewed.').waitFor();
  await page.keyboard.press('ArrowRight');
  await view().getByText('שלום, world').waitFor();
  expect(requests).not.toContain('GET /content /vast.log');
});

const MARKDOWN = `# Walk along the coast

We start at **nine** at the old harbour and follow the path to the lighthouse. Bring *water* and a hat.

![The harbour](harbour.png)

## What to bring

- [x] Sandwiches
- [ ] The map, see [the other note](Plans/map%201.md)
- [ ] \`sun.conf\`

> The ferry back leaves at six.

| Stop | Time |
| --- | --- |
| Harbour | 9:00 |
| Lighthouse | 11:30 |

<script>document.title = 'taken'</script>
<img src="http://127.0.0.1:9/far.png" alt="far away" onerror="document.title = 'taken'">
<p style="position:fixed" class="button">plain</p>

[Elsewhere](https://example.org/) <a href="javascript:alert(1)">Not this</a>
`;

test('Markdown is rendered without active content', async () => {
  await put('harbour.png', png(900, 300), 'image/png');
  await put('walk.md', MARKDOWN, 'text/markdown');
  await open('walk.md');
  const image = view().getByRole('img', { name: 'The harbour' });
  await expect.poll(() => image.evaluate((shown: HTMLImageElement) => shown.naturalWidth)).toBe(900);
  await screenshot(page, 'markdown');
  await expectAccessible(page);
  expect(await view().locator('script, [onerror], [style*=fixed], [href^=javascript]').count()).toBe(0);
  expect(await view().locator('img[src]').count()).toBe(1);
  await view().getByRole('button', { name: 'Reading view' }).click();
  const article = view().locator('article');
  await article.waitFor();
  await expectAccessible(page);
  expect(
    await article.getByRole('link').evaluateAll((links) => links.map((link) => link.getAttribute('href'))),
  ).toEqual(['/look/files/Plans/map%201.md', 'https://example.org/']);
  await article.getByText('far away').waitFor();
  expect(await article.locator('script, [onerror], [style*=fixed], [class]').count()).toBe(0);
  expect(await page.title()).toBe('walk.md – CloudSync');
});

test('a search finds text on pages that are not rendered', async () => {
  const pages = Array.from({ length: 60 }, (_, at) =>
    [19, 49].includes(at) ? 'Mooring fee' : `Page ${at + 1}`,
  );
  await put('a report.pdf', pdf(pages), 'application/pdf');
  await open('a report.pdf');
  await view().getByText('Page 1', { exact: true }).waitFor();
  const shownPage = () => view().getByRole('textbox', { name: 'Page', exact: true }).inputValue();
  const markedText = () =>
    page.evaluate(() => {
      const box = document.querySelector('mark[data-current]')?.getBoundingClientRect();
      return box && document.elementFromPoint(box.x + box.width / 2, box.y + box.height / 2)?.textContent;
    });
  // The text that can be selected and marked is as wide as the letters, which take a sixth of the page.
  const widthOf = async (selector: string) =>
    (await page.locator(selector).first().boundingBox())?.width ?? NaN;
  expect((await widthOf('.pdf-text-layer span')) / (await widthOf('.pdf-page'))).toBeLessThan(0.25);
  await page.keyboard.press('Control+f');
  await view().getByRole('textbox', { name: 'Find in this document' }).fill('mooring');
  for (const [position, number] of [
    ['1 of 2', '20'],
    ['2 of 2', '50'],
    ['1 of 2', '20'],
  ] as const) {
    await view().getByRole('search').getByText(position).waitFor();
    await expect.poll(shownPage).toBe(number);
    await expect.poll(markedText).toBe('Mooring fee');
    await screenshot(page, 'pdf-find');
    await page.keyboard.press('Enter');
  }
  await expectAccessible(page);
  await page.keyboard.type('s');
  await view().getByText('No matches found.').waitFor();
  await page.keyboard.press('Escape');
  await view().getByRole('search').waitFor({ state: 'detached' });
  expect(page.url()).toContain('/look/');
});

test('a document is read page by page', async () => {
  await put(
    'a report.pdf',
    pdf(Array.from({ length: 300 }, (_, at) => `Page number ${at + 1}`)),
    'application/pdf',
  );
  await put('b locked.pdf', pdf(['For Ann only'], 'sesame'), 'application/pdf');
  await put('c broken.pdf', 'no document at all', 'application/pdf');
  await open('a report.pdf');
  await view().getByText('Page number 1', { exact: true }).waitFor();
  await view().getByText('日本').first().waitFor();
  await expect.poll(() => view().locator('canvas').count()).toBeGreaterThan(0);
  await screenshot(page, 'pdf');
  await expectAccessible(page);
  expect(await view().locator('canvas').count()).toBeLessThan(6);
  await view().getByRole('textbox', { name: 'Page' }).fill('250');
  await page.keyboard.press('Enter');
  await view().getByText('Page number 250', { exact: true }).waitFor();
  await view().getByRole('button', { name: 'Zoom in' }).click();
  await view().getByText('Page number 250', { exact: true }).waitFor();
  await expect.poll(() => view().getByRole('textbox', { name: 'Page' }).inputValue()).toBe('250');
  await view().getByRole('button', { name: 'Next file' }).click();
  await view().getByLabel('Document password').fill('wrong');
  await page.keyboard.press('Enter');
  await view().getByText('Incorrect password. Try again.').waitFor();
  await screenshot(page, 'pdf-password');
  await expectAccessible(page);
  await view().getByLabel('Document password').fill('sesame');
  await page.keyboard.press('Enter');
  await view().getByText('For Ann only').waitFor();
  await view().getByRole('button', { name: 'Next file' }).click();
  await view().getByText('Your browser cannot show this kind of file.').waitFor();
});

test('a table of any length keeps its header visible', async () => {
  const rows = Array.from({ length: 50_000 }, (_, at) => `${at + 1};"Boat; no. ${at}";${(at * 7) % 100},50`);
  await put('boats.csv', `Number;Name;Price\r\n${rows.join('\r\n')}\r\n`, 'text/csv');
  await open('boats.csv');
  await view().getByRole('cell', { name: 'Boat; no. 3', exact: true }).waitFor();
  await screenshot(page, 'table');
  await expectAccessible(page);
  await view().getByRole('table').focus();
  await page.keyboard.press('End');
  await view().getByRole('cell', { name: '50000', exact: true }).waitFor();
  expect(await view().getByRole('columnheader').allTextContents()).toEqual(['Number', 'Name', 'Price']);
  expect(await view().getByRole('row').count()).toBeLessThan(60);
});

test('a file removed while open shows a notice', async () => {
  await put('a.txt', 'first', 'text/plain');
  await open('a.txt');
  await view().getByText('first').waitFor();
  await put('a.txt', 'second', 'text/plain');
  await view().getByText('second').waitFor();
  await home.remove('/a.txt');
  await view().getByText('This file is no longer here').waitFor();
  await screenshot(page, 'gone');
  await expectAccessible(page);
});

const editor = () => view().getByRole('textbox', { name: /notes/ });
const textOf = (name: string) => home.text(`/${name}`, 'latin1');

test('text is edited in place, and the rest of the file is unchanged', async () => {
  await put('notes.txt', Buffer.from('Gr\xfc\xdfe\r\nzwei\r\n', 'latin1'), 'text/plain');
  await open('notes.txt');
  await view().getByText('zwei').waitFor();
  await page.keyboard.press('e');
  await page.keyboard.press('Control+End');
  await page.keyboard.type('drei für 5 €');
  await waitUntilSaved(page);
  await screenshot(page, 'edit');
  await expectAccessible(page);
  await expect.poll(() => textOf('notes.txt')).toBe('Gr\xfc\xdfe\r\nzwei\r\ndrei f\xfcr 5 \x80');
  await page.keyboard.type('!');
  await page.keyboard.press('Escape');
  await page.getByRole('row', { name: /notes/ }).waitFor();
  await expect.poll(() => textOf('notes.txt')).toMatch(/\x80!$/);
});

test('without live editing, the user saves, and the rest of the file is unchanged', async () => {
  await blockLiveEditing(page);
  await put('notes.txt', Buffer.from('Gr\xfc\xdfe\r\nzwei\r\n', 'latin1'), 'text/plain');
  await open('notes.txt');
  await view().getByText('zwei').waitFor();
  await view().getByRole('button', { name: 'Edit' }).waitFor();
  await page.keyboard.press('e');
  await editor().waitFor();
  await page.keyboard.press('Control+End');
  await page.keyboard.type('drei für 5 €');
  await view().getByText('Not saved yet').waitFor();
  await screenshot(page, 'edit-alone');
  await expectAccessible(page);
  await page.keyboard.press('Control+s');
  await view().getByText('Saved', { exact: true }).waitFor();
  expect(await textOf('notes.txt')).toBe('Gr\xfc\xdfe\r\nzwei\r\ndrei f\xfcr 5 \x80');
  await page.keyboard.type('!');
  await page.keyboard.press('Escape');
  await page.getByRole('dialog', { name: 'Save your changes to “notes.txt”?' }).waitFor();
  await screenshot(page, 'unsaved');
  await expectAccessible(page);
  await page.getByRole('button', { name: 'Save', exact: true }).last().click();
  await page.getByRole('row', { name: /notes/ }).waitFor();
  expect(await textOf('notes.txt')).toMatch(/€!$|\x80!$/);
});

test('signing out asks about a draft, and then leaves nothing of the user in any tab', async () => {
  await blockLiveEditing(page);
  await put('notes.md', '# Notes\n', 'text/markdown');
  await open('notes.md');
  await view().getByRole('button', { name: 'Edit' }).click();
  await editor().click();
  await page.keyboard.type('secret');
  const stored = async () => Object.keys(await privateValues(page));
  await expect.poll(async () => (await stored()).join()).toContain('notes.md');
  expect(await page.evaluate(() => JSON.stringify(localStorage))).not.toMatch(/notes|secret/);
  // As an earlier release has left it.
  const othersDraft = 'cloudsync.draft:["other",null,null,"/theirs.txt"]';
  await page.evaluate((key) => localStorage.setItem(key, '{}'), othersDraft);

  const other = await page.context().newPage();
  await other.goto('/files');
  await other.locator('button.me').click();
  await other.getByRole('menuitem', { name: 'Sign out' }).click();
  const question = other.getByRole('dialog', { name: 'You are still signed in' });
  await question.getByText('Your draft of “notes.md” is only').waitFor();
  await expect.poll(async () => Object.values(await privateValues(other)).join()).toContain('secret');
  await expectAccessible(other);
  const download = other.waitForEvent('download');
  await question.getByRole('button', { name: 'Save as a file' }).click();
  expect(readFileSync(await (await download).path(), 'utf8')).toContain('secret');
  await question.getByRole('button', { name: 'Sign out', exact: true }).click();
  await page.locator('.cm-content').waitFor({ state: 'detached' });
  await page.reload();
  await page.getByLabel('Password').waitFor();
  expect(await stored()).toEqual([othersDraft]);
  expect(await page.evaluate(() => Object.keys(localStorage))).toEqual([]);
});

test('without live editing, typed text survives a failure, a reload and an expired session', async () => {
  await blockLiveEditing(page);
  const live = await LiveLine.tap(page);
  await put('notes.md', '# Notes\n', 'text/markdown');
  await open('notes.md');
  await view().getByRole('button', { name: 'Edit' }).click();
  await editor().click();
  await page.keyboard.press('Control+End');
  await page.keyboard.type('one');
  await refuseNext(page, /^PUT \/content \/notes.md/, 'no_room');
  await view().getByRole('button', { name: 'Save' }).click();
  await view().getByRole('alert').getByText('Not enough storage.').waitFor();
  await screenshot(page, 'save-failed');
  await expectAccessible(page);
  await page.keyboard.press('Control+End');
  await editor().focus();
  await page.keyboard.type(' two');
  await page.reload();
  await view().getByText('Your unsaved draft was recovered.').waitFor();
  await view().getByText('one two').waitFor();
  await screenshot(page, 'draft');
  await signOutDuringNext(page, /^PUT \/content/, live, ann.api);
  await editor().focus();
  await page.keyboard.press('Control+End');
  await page.keyboard.type(' three');
  await page.keyboard.press('Control+s');
  await signIn(page, ann.login);
  await view().getByText('one two three').waitFor();
  await view().getByRole('button', { name: 'Save' }).click();
  await view().getByRole('button', { name: 'Done' }).click();
  await view().getByRole('heading', { name: 'Notes', exact: true }).waitFor();
  expect(await textOf('notes.md')).toBe('# Notes\none two three');
  await page.reload();
  await view().getByRole('heading', { name: 'Notes', exact: true }).waitFor();

  await view().getByRole('button', { name: 'Edit' }).waitFor();
  await page.keyboard.press('e');
  await editor().focus();
  await page.keyboard.type('Lost? ');
  await home.remove('/notes.md');
  await page.reload();
  await view().getByText('This file is no longer here').waitFor();
  await screenshot(page, 'lost-text');
  await expectAccessible(page);
  await view().getByRole('button', { name: 'Save it here again' }).click();
  await view()
    .getByRole('heading', { name: 'Lost? # Notes' })
    .or(view().getByText('Lost? # Notes'))
    .waitFor();
});

test('without live editing, two users editing the same file lose nothing', async () => {
  await blockLiveEditing(page);
  await put('notes.txt', 'first\nsecond\nthird\n', 'text/plain');
  await open('notes.txt');
  const type = async (text: string) => {
    await editor().focus();
    await page.keyboard.press('Control+Home');
    await page.keyboard.type(text);
    await view().getByRole('button', { name: 'Save' }).click();
  };
  await view().getByRole('button', { name: 'Edit' }).click();
  await editor().waitFor();
  await put('notes.txt', 'first\nsecond\nthird by Bob\n', 'text/plain');
  await type('My ');
  const dialog = page.getByRole('dialog', { name: 'Someone else has changed this file' });
  await dialog.waitFor();
  await screenshot(page, 'conflict');
  await expectAccessible(page);
  await dialog.getByRole('button', { name: 'Review differences' }).click();
  await view().getByRole('button', { name: 'Use theirs' }).last().waitFor();
  await screenshot(page, 'difference');
  await expectAccessible(page);
  await view().getByRole('button', { name: 'Use theirs' }).last().click();
  await view().getByRole('button', { name: 'Save' }).click();
  await view().getByRole('button', { name: 'Done' }).waitFor();
  expect(await textOf('notes.txt')).toBe('My first\nsecond\nthird by Bob\n');

  await put('notes.txt', 'Bob again\n', 'text/plain');
  await type('Still ');
  await dialog.getByRole('button', { name: 'Save mine as a copy' }).click();
  await titled('notes (copy).txt');
  expect(await textOf('notes (copy).txt')).toBe('Still My first\nsecond\nthird by Bob\n');
  expect(await textOf('notes.txt')).toBe('Bob again\n');

  await view().getByRole('button', { name: 'Edit' }).click();
  await editor().waitFor();
  await home.remove('/notes (copy).txt');
  await type('Yet ');
  await page.getByRole('button', { name: 'Save it here again' }).click();
  await view().getByRole('button', { name: 'Done' }).waitFor();
  expect(await textOf('notes (copy).txt')).toMatch(/^Yet Still/);
});

test('a read-only user is not offered editing', async () => {
  const bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await bob.home.grant({ [ann.login]: 'viewer' });
  await bob.home.write('/notes.txt', 'by Bob');
  await page.goto(`/look/shared/${(await bob.api.session()).home}/notes.txt`);
  await signIn(page, ann.login);
  await view().getByText('by Bob').waitFor();
  await page.keyboard.press('e');
  await view().getByText('Can view').waitFor();
  expect(await editor().getAttribute('aria-readonly')).toBe('true');
  expect(await view().getByRole('button', { name: 'Edit' }).count()).toBe(0);
});

test('a link visitor can view, and edit if permitted', async () => {
  await home.mkdir('/Trip');
  await put('Trip/harbour.png', png(300, 200), 'image/png');
  await put('Trip/notes.txt', 'Bring a hat', 'text/plain');
  await put('Trip/z.png', png(300, 200), 'image/png');
  const link = await home.link('/Trip', 'editor');
  await page.goto(`/look${link}/notes.txt`);
  await view().getByText('Bring a hat').waitFor();
  // Every load counts as a download.
  expect((await home.links('/Trip'))[0]?.download_count).toBe(1);
  await editor().focus();
  await page.keyboard.type('Please: ');
  await waitUntilSaved(page);
  await expect.poll(() => textOf('Trip/notes.txt')).toBe('Please: Bring a hat');
  await view().getByRole('button', { name: 'Back to folder' }).click();
  await page.getByRole('row', { name: /harbour/ }).waitFor();
  expect(new URL(page.url()).pathname).toBe(link);
});

/** Simulates a touch swipe. */
async function swipe(from: number, to: number) {
  const session = await page.context().newCDPSession(page);
  const touch = (type: 'touchStart' | 'touchMove' | 'touchEnd', touchPoints: { x: number; y: number }[]) =>
    session.send('Input.dispatchTouchEvent', { type, touchPoints });
  await touch('touchStart', [{ x: from, y: 400 }]);
  await touch('touchMove', [{ x: to, y: 405 }]);
  await touch('touchEnd', []);
  await session.detach();
}

test('it looks good in the dark theme and on a phone', async () => {
  await put(`A very long name ${'that goes on '.repeat(12)}.png`, png(1200, 800), 'image/png');
  await put('walk.md', MARKDOWN.replace('harbour.png', 'none.png'), 'text/markdown');
  await put('greet.ts', CODE, 'text/plain');
  await put(
    'boats.csv',
    `Number,Name,Price,Harbour,Length\n1,Mira,"2,50",Aarhus,12\n2,Ida,,Kiel,9`,
    'text/csv',
  );
  const phone = { viewport: { width: 390, height: 844 }, hasTouch: true, colorScheme: 'dark' } as const;
  await open('boats.csv', phone);
  await view().getByText('Mira').waitFor();
  await view().getByText('2 of 4').waitFor({ state: 'attached' });
  await screenshot(page, 'table-phone-dark');
  await page.keyboard.press('ArrowLeft');
  await page.getByRole('img').last().waitFor();
  await screenshot(page, 'picture-phone');
  await expectAccessible(page);
  expect(await page.evaluate(() => document.documentElement.scrollWidth)).toBe(390);
  await swipe(300, 80);
  await titled('boats.csv');
  await page.goBack();
  await page.goto('/look/files/greet.ts');
  await view().getByText('export').waitFor();
  await screenshot(page, 'code-phone-dark');
  await expectAccessible(page);
  await page.goto('/look/files/walk.md');
  await view().getByText('Sandwiches').waitFor();
  await screenshot(page, 'markdown-phone-dark');
  await expectAccessible(page);
});

test.each(['docx', 'xlsx', 'pptx'] as const)('a %s file shows in the PDF viewer', async (extension) => {
  await home.write(`/plan.${extension}`, office(extension, 'The lighthouse', files));
  await open(`plan.${extension}`);
  await view().locator('.pdf-text-layer').getByText('The lighthouse').waitFor({ timeout: 60_000 });
  await screenshot(page, `office-${extension}`);
  const print = await view().getByRole('link', { name: 'Open in a new tab to print' }).getAttribute('href');
  expect((await page.request.get(print ?? '')).headers()['content-type']).toBe('application/pdf');
});

test('an Office file that cannot be converted says why, and can be downloaded', async () => {
  await home.write(
    '/locked.docx',
    Buffer.concat([Buffer.from('d0cf11e0a1b11ae1', 'hex'), Buffer.from('EncryptedPackage\0', 'utf16le')]),
  );
  await open('locked.docx');
  await view().getByText('There is no preview of this file: the file is encrypted').waitFor();
  await view().locator('.plain-file').getByRole('button', { name: 'Download' }).waitFor();
});
