/** A connection that stalls is judged like one that has closed. */
import type { Page } from 'playwright-core';
import { beforeEach, expect, test } from 'vitest';
import type { FileConflict } from '../src/api/schema';
import type { Person } from './support/cluster';
import { expectShown, openText, press, waitUntilSaved } from './support/editing';
import { cluster, page, setUpStage } from './support/stage';
import { startStallingProxy } from './support/stall';

const FILE = '/Club/price.txt';
const priced = (price: number) => `The price is ${price}`;

let ann: Person;
let bob: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  bob = await cluster.addPerson('bob', { name: 'Bob Ray' });
  await ann.home.mkdir('/Club');
  await ann.home.write(FILE, priced(100));
});

const expectFile = (text: string) => expect.poll(() => ann.home.text(FILE)).toBe(text);
const conflicts = async () => (await ann.api.get<{ conflicts: FileConflict[] }>('/conflicts')).conflicts;
const asMember = async () =>
  `/look/shared/${await ann.home.share('/Club', { [bob.login]: 'editor' })}/price.txt`;

async function typePrice(each: Page, price: number) {
  await press(each, 'Control+End', ...Array<string>(3).fill('Shift+ArrowLeft'));
  await each.keyboard.type(String(price));
}

/** Bob types 250 on a stalled connection, which recovers after `meanwhile`. */
async function stall(address: string, meanwhile: (forAnn: Page) => Promise<unknown>) {
  const proxy = await startStallingProxy(cluster.address);
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  await bob.api.lendTo(page);
  await page.goto(proxy.address + address);
  await expectShown(page, priced(100));
  proxy.pause();
  await typePrice(page, 250);
  await meanwhile(forAnn);
  proxy.resume();
}

const type900 = (forAnn: Page) => typePrice(forAnn, 900).then(() => waitUntilSaved(forAnn));
const save900 = (forAnn: Page) =>
  ann.home.write(FILE, priced(900)).then(() => expectShown(forAnn, priced(900)));

test.for([
  ['typed', type900],
  ['saved from outside', save900],
] as const)('250 is not spliced with a 900 that was %s', async ([, change]) => {
  await stall(await asMember(), change);
  await page.getByRole('dialog').getByText('Your version is kept under “Conflicts”').waitFor();
  await expectShown(page, priced(900));
  await expectFile(priced(900));
  expect((await conflicts()).map(({ mine }) => mine.size)).toEqual([priced(250).length]);
});

test('changes to different words merge', async () => {
  await stall(await asMember(), async (forAnn) => {
    await press(forAnn, 'Control+Home', 'Delete', 't');
    await waitUntilSaved(forAnn);
  });
  await expectFile('the price is 250');
  expect(await conflicts()).toEqual([]);
});

test.for([
  ["a file's share", () => ann.home.link(FILE, 'editor', { with: bob.login })],
  ['an edit link', async () => `/look${await ann.home.link('/Club', 'editor')}/price.txt`],
] as const)('whoever edits by %s gets the text that has lost, also after a reload', async ([, share]) => {
  await stall(await share(), type900);
  expect(await page.getByLabel('Your text, to copy').inputValue()).toBe(priced(250));
  await expectShown(page, priced(900));
  await page.reload();
  expect(await page.getByLabel('Your text, to copy').inputValue()).toBe(priced(250));
  await expectFile(priced(900));
});
