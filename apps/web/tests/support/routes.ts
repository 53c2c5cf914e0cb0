/** Observes, delays, fails and patches a page's requests to the API. */
import type { Page, Request, Route } from 'playwright-core';
import type { Reason } from '../../src/api/schema';
import { API } from './api';

const STATUSES = {
  denied: 403,
  not_found: 404,
  changed: 412,
  invalid: 400,
  no_room: 507,
  unavailable: 503,
} satisfies Partial<Record<Reason, number>>;

export type Code = keyof typeof STATUSES;

/** A request's method, endpoint and any `path` parameter: `PUT /content /a.txt`. */
function lineOf(request: Request): string {
  const { pathname, searchParams } = new URL(request.url());
  return `${request.method()} ${pathname.slice(API.length)} ${searchParams.get('path') ?? ''}`.trimEnd();
}

/** Returns a list that grows by a line with each request. */
export function logRequests(page: Page): string[] {
  const lines: string[] = [];
  page.on('request', (request) => {
    if (request.url().includes(API)) lines.push(lineOf(request));
  });
  return lines;
}

/** Hands the next request whose line matches to `handle`. It stays unanswered unless that answers it. */
export async function interceptNext(page: Page, line: RegExp, handle: (route: Route) => unknown) {
  let isUsed = false;
  await page.route(`**${API}/**`, async (route) => {
    if (isUsed || !line.test(lineOf(route.request()))) return route.fallback();
    isUsed = true;
    await handle(route);
  });
}

/** Keeps the next matching request from the server. `held` resolves with it, for the test to continue. */
export async function holdNext(page: Page, line: RegExp): Promise<{ held: Promise<Route> }> {
  let hold: (route: Route) => void;
  const held = new Promise<Route>((resolve) => (hold = resolve));
  await interceptNext(page, line, (route) => hold(route));
  return { held };
}

/** Fails the next matching request with the detail `refused: CODE`. */
export function refuseNext(page: Page, line: RegExp, code: Code) {
  const status = STATUSES[code];
  const json = { type: 'about:blank', title: code, status, code, detail: `refused: ${code}` };
  return interceptNext(page, line, (route) =>
    route.fulfill({ status, contentType: 'application/problem+json', json }),
  );
}

/** Changes the server's answers. Only for states that a real node cannot reach in reasonable time. */
export async function patchAnswers<T>(page: Page, line: RegExp, patch: (real: T) => T) {
  await page.route(`**${API}/**`, async (route) => {
    if (!line.test(lineOf(route.request()))) return route.fallback();
    const response = await route.fetch();
    await route.fulfill(
      response.ok() ? { response, json: patch((await response.json()) as T) } : { response },
    );
  });
}
