import type { Locator, Page } from 'playwright-core';

/** Chooses recipients in the open share dialog, and confirms them. */
export async function shareWith(page: Page, names: string) {
  await page.getByLabel('Names').fill(names);
  await page.keyboard.press('Enter');
  await page.getByRole('dialog').getByRole('button', { name: 'Share', exact: true }).click();
}

/** Presses a button that copies, and returns what the clipboard then holds. */
export async function copyWith(button: Locator): Promise<string> {
  const page = button.page();
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await button.click();
  await page.getByText('Copied').first().waitFor({ state: 'attached' });
  return page.evaluate(() => navigator.clipboard.readText());
}

/** Presses a link's button for removing it, and confirms. */
export async function removeLink(button: Locator) {
  await button.click();
  const question = button.page().getByRole('dialog', { name: 'Remove this link?' });
  await question.getByRole('button', { name: 'Revoke' }).click();
  await question.waitFor({ state: 'detached' });
}
