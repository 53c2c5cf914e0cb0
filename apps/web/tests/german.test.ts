import { expect, test } from 'vitest';
import { screenshot, signIn } from './browser';
import type { Code } from './cluster/refusal';
import { cluster, page, setUpCluster } from './stage';

/** Server errors are in English, but German users get the explanation and advice in German. */

setUpCluster(
  (cluster) => {
    const { home } = cluster.addPerson('ann', 'Ann Lee', { isAdmin: true });
    home.mkdir(['Pläne'], false);
  },
  { locale: 'de-DE' },
);

const alert = (text: string) => page.getByRole('alert').getByText(text).first().waitFor();

test('errors from sign-in, naming and sharing are shown in German', async () => {
  await page.goto('/');
  await signIn(page, 'ann', 'wrong');
  await alert('Der Name oder das Passwort stimmt nicht.');
  await screenshot(page, 'german-wrong-password');
  await signIn(page, 'ann');
  await page.getByRole('button', { name: 'Neuer Ordner' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Pläne');
  await page.keyboard.press('Enter');
  await alert('„Pläne“ gibt es schon. Wähle einen anderen Namen.');
  await screenshot(page, 'german-exists');
  await page.keyboard.press('Escape');
  await page.getByRole('row', { name: 'Pläne' }).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Teilen' }).click();
  await page.getByLabel('Namen').fill('niemand');
  await page.getByRole('dialog').getByRole('button', { name: 'Teilen' }).click();
  await page.getByText('Das gibt es nicht oder nicht mehr.').waitFor();
  expect(await page.getByText('there is no').count()).toBe(0);
});

test('every code has a sentence that says what to do', async () => {
  await page.goto('/');
  await signIn(page, 'ann');
  await page.getByRole('row', { name: 'Pläne' }).waitFor();
  const sentences: [Code, string][] = [
    ['denied', 'Das darfst du nicht.'],
    ['not_found', 'Das gibt es nicht oder nicht mehr.'],
    ['changed', 'Jemand anders hat das inzwischen geändert.'],
    ['invalid', 'So kann der Server das nicht ausführen.'],
    ['no_room', 'Es ist kein Platz mehr frei.'],
    ['unavailable', 'Das geht im Augenblick nicht.'],
  ];
  await page.getByRole('button', { name: 'Neuer Ordner' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Neu');
  for (const [code, sentence] of sentences) {
    cluster.refuse('POST /changes', code);
    await page.getByRole('button', { name: 'Anlegen' }).click();
    await alert(sentence);
  }
});

test('a link asks for its password in German, and says when it is wrong', async () => {
  await page.goto('/');
  await signIn(page, 'ann');
  await page.getByRole('row', { name: 'Pläne' }).waitFor();
  const address = await page.evaluate(async () => {
    const body = JSON.stringify({ path: '/Pläne', role: 'viewer', password: 'sesam' });
    const answer = await fetch('/api/v1/links', { method: 'POST', body });
    return ((await answer.json()) as { url: string }).url;
  });
  await page.goto(address);
  await page.getByText('Dieser Link verlangt ein Passwort.').waitFor();
  await page.getByLabel('Passwort').fill('wrong');
  await page.keyboard.press('Enter');
  await alert('Dieses Passwort stimmt nicht.');
  await screenshot(page, 'german-link');
});
