/** A note outside its editor: on paper, in another folder, and behind a link. */
import { randomBytes } from 'node:crypto';
import { getDocument } from 'pdfjs-dist';
import type { Locator, Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import { editorIn, openText, press } from './support/editing';
import { dated, png } from './support/samples';
import { cluster, page, setUpStage } from './support/stage';

const PARAGRAPHS = Array.from({ length: 200 }, (_, number) => `Paragraph ${number}.`);
const LONG = `# Trip\n\n[Home again](#über-the-end-1)\n\n## Über the *end*\n\n${PARAGRAPHS.join('\n\n')}\n\n## Über the *end*\n\nLast words`;

let ann: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann');
  await ann.home.mkdir('/Club', '/Other');
});

const button = (each: Page, name: string) => each.getByRole('button', { name, exact: true });
const widthOf = (image: Locator) => image.evaluate((each: HTMLImageElement) => each.naturalWidth);

async function expectInView(target: Locator) {
  await expect
    .poll(async () => Math.abs(((await target.boundingBox())?.y ?? Infinity) - 400))
    .toBeLessThan(400);
}

async function printedParagraphs(each: Page): Promise<string[]> {
  const printed = await getDocument({ data: new Uint8Array(await each.pdf()) }).promise;
  let text = '';
  for (let number = 1; number <= printed.numPages; number++) {
    const { items } = await (await printed.getPage(number)).getTextContent();
    text += items.map((item) => ('str' in item ? item.str : '')).join('');
  }
  return text.match(/Paragraph \d+\./g) ?? [];
}

async function addPicture(each: Page, name: string, buffer: Buffer) {
  await press(each, 'Control+End');
  await each.locator('.formats input').setInputFiles({ name, mimeType: 'image/png', buffer });
}

test('a text prints whole from the editor, the reading view and a link', async () => {
  for (const name of ['trip.md', 'trip.txt']) await ann.home.write(`/Club/${name}`, LONG);
  const note = await openText(ann.api, '/look/files/Club/trip.md');
  expect(await printedParagraphs(note)).toEqual(PARAGRAPHS);
  await button(note, 'Reading view').click();
  expect(await printedParagraphs(note)).toEqual(PARAGRAPHS);
  await note.getByRole('heading', { name: 'Trip', exact: true }).waitFor();
  expect(await printedParagraphs(await openText(ann.api, '/look/files/Club/trip.txt'))).toEqual(PARAGRAPHS);
  await page.goto(await ann.home.link('/Club/trip.md', 'viewer'));
  await page.getByText('Paragraph 0.').waitFor();
  expect(await printedParagraphs(page)).toEqual(PARAGRAPHS);
});

test('links and the outline lead to headings, in the editor and in the reading view', async () => {
  await ann.home.write('/Club/trip.md', LONG);
  const note = await openText(ann.api, '/look/files/Club/trip.md');
  const goTo = async (heading: string) => {
    await button(note, 'Outline').click();
    await expect
      .poll(() => note.getByRole('menuitem').allTextContents())
      .toEqual(['Trip', 'Über the end', 'Über the end']);
    await screenshot(note, 'note-outline');
    await note.getByRole('menuitem', { name: heading }).last().click();
  };
  for (const [shown, modifiers] of [
    [editorIn(note), ['Control']],
    [note.locator('article'), []],
  ] as const) {
    await shown.getByRole('link', { name: 'Home again' }).click({ modifiers: [...modifiers] });
    await expectInView(shown.getByText('Last words'));
    await goTo('Trip');
    await expectInView(shown.getByText('Home again'));
    await goTo('Über the end');
    await expectInView(shown.getByText('Last words'));
    await expectAccessible(note);
    await button(note, 'Reading view').click();
  }
  expect(note.context().pages()).toHaveLength(1);
});

test('added pictures go along when a note is moved or linked', async () => {
  await ann.home.write('/Club/trip.md', 'Look:\n\n');
  const note = await openText(ann.api, '/look/files/Club/trip.md');
  await addPicture(note, 'boat.png', dated(png(300, 200), new Date(), randomBytes(250_000)));
  await editorIn(note).getByRole('img', { name: 'boat' }).waitFor();
  await addPicture(note, 'coast.png', dated(png(3200, 800), new Date(), randomBytes(3_000_000)));
  await editorIn(note).getByRole('img', { name: 'coast' }).waitFor();
  await addPicture(note, 'gull.png', dated(png(100, 100), new Date(), randomBytes(250_000)));
  await expect.poll(async () => (await ann.home.text('/Club/trip.md')).includes('![gull]')).toBe(true);
  await screenshot(note, 'note-pictures');
  await ann.home.move('/Club/trip.md', '/Other/trip.md');
  await page.goto(await ann.home.link('/Other/trip.md', 'viewer'));
  const moved = await openText(ann.api, '/look/files/Other/trip.md');
  for (const shown of [page, editorIn(moved)]) {
    await expect.poll(() => widthOf(shown.getByRole('img', { name: 'boat' }))).toBe(300);
    await expect.poll(() => widthOf(shown.getByRole('img', { name: 'coast' }))).toBe(1600);
  }
  expect((await moved.pdf()).toString('latin1')).toMatch(/\/Subtype \/Image\s+\/Width 300/);
  expect(await ann.home.names('/Club')).toEqual([]);
  await press(moved, 'Control+End', 'Backspace', 'Backspace', 'Backspace');
  await expect.poll(() => ann.home.text('/Other/trip.md')).toBe('Look:\n\n');
});

test('a picture that cannot go into a note is stored beside it, with a warning', async () => {
  await ann.home.write('/Club/trip.md', '');
  const note = await openText(ann.api, '/look/files/Club/trip.md');
  await addPicture(note, 'odd.png', randomBytes(900_000));
  await note.getByText('“odd.png” does not fit into the text').last().waitFor();
  await expect.poll(() => ann.home.text('/Club/trip.md')).toBe('![odd](odd.png)');
  expect(await ann.home.names('/Club')).toEqual(['odd.png', 'trip.md']);
});
