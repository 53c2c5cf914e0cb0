import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import type { Discussion, Inbox } from '../src/api/schema';
import { withQuery } from './support/api';
import { expectAccessible, screenshot } from './support/browser';
import type { Person } from './support/cluster';
import { Mailbox } from './support/mail';
import { cluster, files, page, setUpStage, startOwnCluster } from './support/stage';

let ann: Person;
let bob: Person;

setUpStage();
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  bob = await cluster.addPerson('bob', { name: 'Bob <i>Ray</i>' });
});

test('shares, mentions, answers and requested files are counted, listed and opened', async () => {
  await bob.home.mkdir('/Club');
  await bob.home.write('/Club/notes.txt', 'pier');
  await bob.home.share('/Club', { [ann.login]: 'editor' });
  const comments = `/comments/${(await bob.home.entry('/Club/notes.txt')).id}`;
  await ann.api.post(comments, { text: 'Which pier?' });
  const thread = (await ann.api.get<Discussion>(comments)).threads[0]?.id;
  await bob.api.post(comments, { text: 'The old one', thread });
  await bob.api.post(comments, { text: 'Bring oars', mentions: [ann.login] });
  await ann.home.mkdir('/Quotes');
  const request = (await ann.home.link('/Quotes', 'uploader')).replace('/s/', '/link/');
  await bob.api.send('PUT', withQuery(`${request}/content`, { path: '/roof.pdf' }), 'cheap');

  await ann.api.lendTo(page);
  await page.goto('/files');
  await page.getByRole('link', { name: 'Inbox 4' }).click();
  const items = page.getByRole('list', { name: 'Inbox' }).getByRole('listitem');
  await page.getByRole('link', { name: 'Inbox', exact: true }).waitFor();
  expect(await items.locator('.rows-text').allTextContents()).toEqual([
    'Your request has brought files to “Quotes”. Newroof.pdf',
    'Bob <i>Ray</i> mentioned you in “notes.txt”. NewBring oars',
    'Bob <i>Ray</i> answered you in “notes.txt”. NewThe old one',
    'Bob <i>Ray</i> shared “Club” with you. New',
  ]);
  await screenshot(page, 'inbox');
  await expectAccessible(page);
  await page.reload();
  await items.nth(3).waitFor();
  expect(await items.getByText('New', { exact: true }).count()).toBe(0);
  await items.getByText('answered you').click();
  await page.locator('article[aria-current=true]').getByText('The old one').waitFor();
});

test('the choice of emails is kept, and offered only where they can be sent', async () => {
  await ann.api.lendTo(page);
  await page.goto('/inbox');
  await page.getByText('Nothing yet').waitFor();
  expect(await page.getByLabel('Email me').count()).toBe(0);

  const mailbox = await Mailbox.start();
  onTestFinished(() => mailbox.stop());
  writeFileSync(join(files, 'up.toml'), `[web]\naddress = "http://localhost"\n${mailbox.settings}`);
  await startOwnCluster('--config', join(files, 'up.toml'));
  const { api } = await cluster.addPerson('cy', { email: 'cy@example.org' });
  await api.lendTo(page);
  await page.goto('/inbox');
  for (const mail of ['daily', 'never', 'each']) {
    await page.getByLabel('Email me').selectOption(mail);
    await expect.poll(async () => (await api.get<Inbox>('/inbox')).mail).toBe(mail);
  }
});
