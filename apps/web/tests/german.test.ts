import { beforeEach, expect, test } from 'vitest';
import { screenshot, signIn } from './support/browser';
import type { Person } from './support/cluster';
import { refuseNext, type Code } from './support/routes';
import { cluster, page, setUpStage } from './support/stage';

/** Server errors are in English, but German users get the explanation and advice in German. */
let ann: Person;

setUpStage({ locale: 'de-DE' });
beforeEach(async () => {
  ann = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await ann.home.mkdir('/Pläne');
});

const alert = (text: string) => page.getByRole('alert').getByText(text).first().waitFor();

test('errors from sign-in, naming and sharing are shown in German', async () => {
  await page.goto('/');
  await signIn(page, ann.login, 'wrong');
  await alert('Der Name oder das Passwort stimmt nicht.');
  await screenshot(page, 'german-wrong-password');
  await signIn(page, ann.login);
  await page.getByRole('button', { name: 'Neuer Ordner' }).click();
  await page.getByRole('textbox', { name: 'Name' }).fill('Pläne');
  await page.keyboard.press('Enter');
  await alert('„Pläne“ gibt es schon. Wähle einen anderen Namen.');
  await screenshot(page, 'german-exists');
  await page.keyboard.press('Escape');
  await page.getByRole('row', { name: 'Pläne' }).click({ button: 'right' });
  await page.getByRole('menuitem', { name: 'Teilen' }).click();
  await page.getByLabel('Namen').fill('niemand');
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('button', { name: 'Teilen' }).click();
  await page.getByText('„niemand“ wurde nicht gefunden.').waitFor();
  expect(await page.getByText('there is no').count()).toBe(0);
});

test('every code has a sentence that says what to do', async () => {
  await page.goto('/');
  await signIn(page, ann.login);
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
    await refuseNext(page, /^POST \/changes/, code);
    await page.getByRole('button', { name: 'Anlegen' }).click();
    await alert(sentence);
  }
});

test('a link asks for its password in German, and says when it is wrong', async () => {
  await page.goto(await ann.home.link('/Pläne', 'viewer', { password: 'sesam, öffne dich' }));
  await page.getByText('Dieser Link verlangt ein Passwort.').waitFor();
  await page.getByLabel('Passwort').fill('wrong');
  await page.keyboard.press('Enter');
  await alert('Dieses Passwort stimmt nicht.');
  await screenshot(page, 'german-link');
});
