import { beforeAll, expect, test } from 'vitest';
import { PASSWORD } from './support/browser';
import { cluster, page, setUpStory } from './support/stage';

/** The most common tasks, using only the keyboard. */
let ann: string;
let bob: string;

setUpStory();
beforeAll(async () => {
  const { login, home } = await cluster.addPerson('ann', { name: 'Ann Lee' });
  await home.mkdir('/Plans');
  ann = login;
  bob = (await cluster.addAccount('bob', { name: 'Bob' })).login;
  // The native file picker is outside the page.
  const file = { name: 'list.txt', mimeType: 'text/plain', buffer: Buffer.from('bread') };
  page.on('filechooser', (chooser) => void chooser.setFiles(file));
});

const press = async (...keys: string[]) => {
  for (const key of keys) await page.keyboard.press(key);
};

/** Presses Tab until an element with this role and name has the focus. */
async function tabTo(name: RegExp) {
  const seen: string[] = [];
  for (let step = 0; step < 80; step++) {
    const found = await page.evaluate(() => {
      const element = document.activeElement;
      const label = element?.id ? document.querySelector(`label[for="${CSS.escape(element.id)}"]`) : null;
      const role = element?.getAttribute('role') ?? element?.tagName.toLowerCase();
      const text = element?.getAttribute('aria-label') ?? (label ?? element)?.textContent;
      return `${role ?? ''} ${text ?? ''}`;
    });
    if (name.test(found)) return;
    seen.push(found);
    await press('Tab');
  }
  throw new Error(`Tab did not reach ${String(name)}; it reached: ${[...new Set(seen)].join('; ')}`);
}

test('sign in', async () => {
  await page.goto('/');
  await page.locator('input').first().waitFor();
  await tabTo(/^input Username/);
  await page.keyboard.type(ann);
  await tabTo(/^input Password/);
  await page.keyboard.type(PASSWORD);
  await press('Enter');
  await page.getByRole('row', { name: 'Plans' }).waitFor();
});

test('upload', async () => {
  await tabTo(/^button Upload/);
  await press('Enter');
  await expect.poll(() => page.evaluate(() => document.activeElement?.textContent)).toBe('Files');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
});

test('share', async () => {
  await tabTo(/^grid Files/);
  await press('Home', 'Enter');
  await page.getByRole('heading', { name: 'Plans' }).waitFor();
  await tabTo(/^button Share this folder/);
  await press('Enter');
  await page.getByRole('dialog').waitFor();
  await page.keyboard.type(bob);
  await press('Enter');
  await page.getByRole('list', { name: 'Recipients' }).getByText(bob).waitFor();
  await press('Enter');
  await page.getByRole('combobox', { name: 'Access level for Bob' }).waitFor();
  await press('Escape');
  await expect.poll(() => page.getByRole('dialog').count()).toBe(0);
});

test('remove and restore', async () => {
  await press('Control+k');
  await page.keyboard.type('my files');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
  await tabTo(/^grid Files/);
  await page.keyboard.type('list');
  await press('Delete');
  await page.getByText('“list.txt” moved to the trash.').waitFor();
  await press('Control+k');
  await page.keyboard.type('trash');
  await press('Enter');
  await page.getByRole('row', { name: /list.txt/ }).waitFor();
  await tabTo(/^grid Trash/);
  await press('Home');
  await page.getByRole('toolbar').waitFor();
  await tabTo(/^button Restore$/);
  await press('Enter');
  await page.getByText('“list.txt” restored.').waitFor();
});
