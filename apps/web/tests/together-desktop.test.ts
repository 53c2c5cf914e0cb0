/** SAVES sets the length of the run. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { PASSWORD } from './support/browser';
import type { Person } from './support/cluster';
import { expectShown, markedLines, openText, press, shownText, waitUntilSaved } from './support/editing';
import { Program } from './support/program';
import { cluster, files, setUpStage } from './support/stage';

const SAVE_COUNT = Number(process.env.SAVES ?? 20);
const FILE = '/Club/notes.txt';
const OFTEN = { interval: 10 };

setUpStage();

/** Syncs a person's files until the test ends, and returns the folder. */
async function startSync({ login }: Person): Promise<string> {
  const laptop = new Program(cluster.program.binary, files);
  const words = ['login', login, '--device', 'laptop', '--cluster', await cluster.connectionString()];
  await laptop.run([...words, '--password-stdin'], PASSWORD);
  const folder = join(files, 'synced');
  mkdirSync(folder);
  await laptop.run(['sync', '--once', folder]);
  const daemon = laptop.spawn(['sync', folder], {});
  [daemon.stdout, daemon.stderr].forEach((output) => output.resume());
  onTestFinished(() => void daemon.kill());
  return folder;
}

/** Changes a file in vim. Returns false if vim saw it change meanwhile, and so asked instead of saving. */
async function saveInVim(path: string, command: string, isInPlace: boolean): Promise<boolean> {
  const commands = [`set backupcopy=${isInPlace ? 'yes' : 'no'}`, command, 'wq'].flatMap((each) => [
    '-c',
    each,
  ]);
  const running = promisify(execFile)('vim', [
    '-u',
    'NONE',
    '-i',
    'NONE',
    '-N',
    '-e',
    '-s',
    ...commands,
    path,
  ]);
  // Unless it asks, vim may have ended before the answer is written.
  running.child.stdin?.on('error', () => undefined).end('n\ncquit\n');
  return running.then(
    () => true,
    () => false,
  );
}

test('three browsers and vim write one file', { timeout: 180_000 + SAVE_COUNT * 2000 }, async () => {
  const [ann, ...others] = [
    await cluster.addPerson('ann'),
    await cluster.addPerson('bob'),
    await cluster.addPerson('mira'),
  ];
  await ann.home.mkdir('/Club');
  await ann.home.write(FILE, 'Not on the pier\nWe meet0 at the pier\n0:\n1:\n2:\n');
  const ns = await ann.home.share('/Club', Object.fromEntries(others.map(({ login }) => [login, 'editor'])));
  const local = join(await startSync(ann), FILE);
  const forAnn = await openText(ann.api, `/look/files${FILE}`);
  const pages = [forAnn];
  for (const { api } of others) pages.push(await openText(api, `/look/shared/${ns}/notes.txt`));
  await press(
    forAnn,
    'Control+Home',
    'ArrowDown',
    'End',
    ...Array<string>(8).fill('Shift+ArrowLeft'),
    'Control+Alt+m',
  );
  await forAnn.getByRole('textbox', { name: 'Write a comment' }).fill('Which one?');
  await forAnn.keyboard.press('Control+Enter');
  await forAnn.getByRole('article').getByText('Which one?').waitFor();
  for (const [line, each] of pages.entries())
    await press(each, 'Control+Home', ...Array<string>(line + 2).fill('ArrowDown'), 'End');

  let [saveCount, typed] = [0, ''];
  while (saveCount < SAVE_COUNT) {
    const [key, next] = [typed.length % 8 === 0 ? ' ' : 'x', `meet${saveCount + 1} `];
    const [isSaved] = await Promise.all([
      saveInVim(local, `2s/meet${saveCount} /${next}/`, saveCount % 2 === 0),
      ...pages.map((each) => each.keyboard.type(key)),
    ]);
    typed += key;
    if (!isSaved) continue;
    saveCount += 1;
    await expect.poll(() => shownText(forAnn), OFTEN).toContain(next);
  }

  const text = `Not on the pier\nWe meet${SAVE_COUNT} at the pier\n0:${typed}\n1:${typed}\n2:${typed}\n`;
  for (const each of pages) {
    await Promise.all([expectShown(each, text), waitUntilSaved(each)]);
    await expect.poll(() => markedLines(each)).toEqual([`We meet${SAVE_COUNT} at [the pier]`]);
  }
  await expect.poll(() => readFileSync(local, 'utf8')).toBe(text);
  expect(await ann.api.get('/conflicts')).toMatchObject({ conflicts: [] });
});
