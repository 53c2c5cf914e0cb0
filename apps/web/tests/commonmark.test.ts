import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { connectStockClient, editorIn, openText } from './support/editing';
import { cluster, setUpStage } from './support/stage';

/** The examples of the CommonMark specification, by John MacFarlane (CC BY-SA 4.0). */
const { tests: EXAMPLES } = createRequire(import.meta.url)('commonmark-spec') as {
  tests: { markdown: string; number: number }[];
};

/** Editors like to complete or reformat after most of these. */
const CHARACTERS = ['x', '*', ' ', '[', '`', '>', '(', '"', '-', '#', '/'];
/** Ways from the end of a text to somewhere in it. */
const MOVES = [['ArrowLeft'], ['Control+Home'], ['Control+Home', 'End'], ['ArrowUp', 'ArrowRight']];
const PART_COUNT = 4;

setUpStage();

/** Whether `after` is `before` with one more `character`. */
function hasOneMore(before: string, after: string, character: string): boolean {
  let at = 0;
  while (at < before.length && before[at] === after[at]) at += 1;
  return after === before.slice(0, at) + character + before.slice(at);
}

test.for([...Array(PART_COUNT).keys()])(
  'typing one character in a CommonMark example changes one character (part %i)',
  async (part) => {
    const { api, home } = await cluster.addPerson('ann');
    await home.write('/example.md', '');
    const page = await openText(api, '/look/files/example.md');
    const { text } = await connectStockClient(api, (await home.entry('/example.md')).id);
    await editorIn(page).focus();
    expect(EXAMPLES).toHaveLength(652);
    for (const { markdown, number } of EXAMPLES.filter((_, index) => index % PART_COUNT === part)) {
      // The specification shows a tab as an arrow.
      const example = markdown.replaceAll('→', '\t');
      const character = CHARACTERS[number % CHARACTERS.length] ?? '';
      await page.keyboard.press('Control+a');
      await page.evaluate((pasted) => {
        const clipboardData = new DataTransfer();
        clipboardData.setData('text/plain', pasted);
        const editor = document.activeElement?.shadowRoot?.activeElement;
        editor?.dispatchEvent(new ClipboardEvent('paste', { clipboardData, cancelable: true }));
      }, example);
      for (const key of MOVES[Math.floor(number / PART_COUNT) % MOVES.length] ?? [])
        await page.keyboard.press(key);
      await page.keyboard.type(character);
      await expect
        .poll(() => text.toJSON(), { interval: 10, message: `${character} in example ${number}` })
        .toSatisfy((after: string) => hasOneMore(example, after, character));
    }
    await expect.poll(() => home.text('/example.md')).toBe(text.toJSON());
  },
);
