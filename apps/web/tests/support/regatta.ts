/** The manual's picture of people who write together. */
import type { Page } from 'playwright-core';
import { Api } from './api';
import { PASSWORD } from './browser';
import { editorIn, openText, press, waitUntilSaved } from './editing';
import type { Household } from './household';

export const REGATTA = `# Summer regatta

We meet at **nine** at the old pier

## Still to do

- [x] Ask the harbour master
- [ ] Borrow two safety boats
- [ ] Order

| Race | Start |
| --- | --- |
| Dinghies | 10:00 |
| Keelboats | 13:30 |

> Prizes are given at six, in the boathouse.`;

const times = (count: number, key: string) => Array<string>(count).fill(key);

/** Mira and Bob join Ann, whose page shows the document. */
export async function writeTogether(page: Page, { ann, homeForMira }: Household) {
  await ann.home.grant({ bob: 'editor' });
  const address = `/look/shared/${homeForMira.ns ?? ''}/Plans/Regatta.md`;
  const mira = await openText(homeForMira.api, address);
  const bob = await openText(await Api.signIn(ann.api.address, 'bob', PASSWORD), address);
  await press(mira, 'Control+Home', ...times(2, 'ArrowDown'), 'End', ...times(3, 'Control+Shift+ArrowLeft'));
  await mira.keyboard.press('Control+Alt+m');
  await mira.getByRole('textbox', { name: 'Write a comment' }).fill('Is it open again after the storm?');
  await mira.getByRole('button', { name: 'Post' }).click();
  await mira.getByRole('article').waitFor();
  await press(mira, 'Control+Home', 'End', 'Control+Shift+ArrowLeft');
  await editorIn(bob).getByText('Order').click();
  await press(bob, 'End');
  await bob.keyboard.insertText(' lunch for forty');
  await editorIn(page).locator('mark').click();
  await press(page, 'End', '.');
  await page.getByRole('button', { name: 'Reply' }).click();
  await page.getByRole('textbox', { name: 'Reply' }).fill('Yes, since Monday.');
  await page.keyboard.press('Control+Enter');
  await page.getByRole('article').getByText('Ann Lee').waitFor();
  await editorIn(page).getByText('lunch for forty').waitFor();
  await page.locator('.peer-caret').nth(1).waitFor();
  await waitUntilSaved(page);
}
