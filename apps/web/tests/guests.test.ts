/** Guests are offered only what they can do. */
import { expect, test } from 'vitest';
import type { Invited, People } from '../src/api/schema';
import { Api } from './support/api';
import { PASSWORD } from './support/browser';
import { cluster, page, setUpStage } from './support/stage';

setUpStage();

test('a guest has no storage to upload to, and can mention the people on a file', async () => {
  const ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  const [bob, eve] = [await cluster.addPerson('bob'), await cluster.addPerson('eve')];
  const email = `${cluster.unique('gina')}@example.org`;
  const { url } = await ann.api.post<Invited>('/invitations', { email });
  const secret = url.slice(url.lastIndexOf(':') + 1);
  const gina = await Api.signIn(cluster.address, email, secret);
  await gina.post('/password', { old: secret, new: PASSWORD });
  await ann.home.mkdir('/Team');
  await ann.home.write('/Team/plan.txt', 'tiles');
  await ann.home.share('/Team', { [email]: 'commenter', [bob.login]: 'editor', [eve.login]: 'editor' });
  const { id } = await ann.home.entry('/Team/plan.txt');
  await bob.api.post(`/comments/${id}`, { text: 'Which ones?' });
  const find = async (q: string) =>
    (await gina.get<People>(`/comments/${id}/people`, { q })).people.map(({ login }) => login);
  expect([await find(''), await find('Le')]).toEqual([[ann.login, bob.login], [ann.login]]);

  await gina.lendTo(page);
  await page.goto('/files');
  await page.getByRole('button', { name: 'More folder options' }).waitFor();
  expect(await page.getByRole('button', { name: /^(Upload|New folder)$/ }).count()).toBe(0);
  expect(await page.getByText('0 B of 0 B').count()).toBe(0);
});
