import type { Page } from 'playwright-core';

/** Chooses recipients in the open share dialog, and confirms them. */
export async function shareWith(page: Page, names: string) {
  await page.getByLabel('Names').fill(names);
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
}
