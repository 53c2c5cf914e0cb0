/** Helpers for live documents. */
import type { BrowserContextOptions, Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { WebsocketProvider } from 'y-websocket';
import * as Y from 'yjs';
import { API, type Api } from './api';
import { openPage } from './browser';
import { browser, cluster } from './stage';

/** The addresses of live documents. */
export const DOCUMENTS = /\/collab\//;

export const editorIn = (page: Page): Locator => page.locator('.preview .cm-content');

/** The text on screen, which for Markdown lacks the hidden marks. */
export async function shownText(page: Page): Promise<string> {
  return (await editorIn(page).locator('.cm-line').allTextContents()).join('\n');
}

export const expectShown = (page: Page, text: string) => expect.poll(() => shownText(page)).toBe(text);

export const waitUntilSaved = (page: Page) => page.getByText('Saved', { exact: true }).waitFor();

/** Puts the cursor in the editor, and presses keys. */
export async function press(page: Page, ...keys: string[]) {
  await editorIn(page).focus();
  for (const key of keys) await page.keyboard.press(key);
}

/** Opens a text in a new private window, as the session's owner or else as a guest. */
export async function openText(api: Api | undefined, address: string, options?: BrowserContextOptions) {
  const page = await openPage(browser, cluster.address, { reducedMotion: 'reduce', ...options });
  await api?.lendTo(page);
  await page.goto(address);
  await editorIn(page).waitFor();
  return page;
}

/** Acts as a proxy that lets no document's WebSocket through. Call it before the page loads. */
export function blockLiveEditing(page: Page) {
  return page.routeWebSocket(DOCUMENTS, (socket) => socket.close());
}

/** Opens a file with the stock `y-websocket` client, until the test ends. */
export async function connectStockClient({ address, cookie }: Api, file: string) {
  class SignedInSocket extends WebSocket {
    constructor(url: string) {
      super(url, { headers: { Cookie: cookie } });
    }
  }
  const doc = new Y.Doc();
  const provider = new WebsocketProvider(`${address.replace('http', 'ws')}${API}/collab`, file, doc, {
    WebSocketPolyfill: SignedInSocket as unknown as typeof globalThis.WebSocket,
    disableBc: true,
  });
  onTestFinished(() => {
    provider.destroy();
    doc.destroy();
  });
  await expect.poll(() => provider.synced).toBe(true);
  return { text: doc.getText('content'), awareness: provider.awareness };
}

/** The lines with a comment, whose passage is in brackets. */
export const markedLines = (each: Page) =>
  editorIn(each)
    .locator('.cm-line:has(mark)')
    .evaluateAll((lines) =>
      lines.map(({ innerHTML }) =>
        innerHTML.replace(/<mark.*?>(.*?)<\/mark>/g, '[$1]').replace(/<.*?>/g, ''),
      ),
    );
