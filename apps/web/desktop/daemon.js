/** Talks to the daemon, and keeps its latest state. */
/** @import { Actions, Machine, State } from './types' */
import { redraw } from './dom.js';

/** Lets a busy daemon's changes add up between two requests. */
const UPDATE_PAUSE_MS = 250;
const RETRY_PAUSE_MS = 3000;

/**
 * The daemon's latest answers. While `isGone`, they may be out of date.
 * @type {{ state?: State, machine?: Machine, newerVersion?: string | null, isGone: boolean }}
 */
export const daemon = { isGone: false };

/**
 * @template {keyof Actions} Action
 * @param {Action} action
 * @param {Actions[Action][0]} fields
 * @param {AbortSignal} [signal]
 * @returns {Promise<Actions[Action][1]>}
 */
export async function ask(action, fields, signal) {
  const response = await fetch(location.pathname, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ action, ...fields }),
    referrerPolicy: 'same-origin',
    signal,
  }).catch(() => undefined);
  if (response?.status === 400) throw new Error(await response.text());
  if (!response?.ok) throw new Error('CloudSync is not running');
  /** @type {unknown} */
  const result = await response.json();
  return /** @type {Actions[Action][1]} */ (result);
}

/** @param {unknown} error */
export function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}

export async function refreshMachine() {
  daemon.machine = await ask('machine', {});
}

async function refreshVersion() {
  daemon.newerVersion = await ask('newer-version', {}).catch(() => null);
  redraw();
}

/** @type {AbortController | undefined} */
let following;

/** Keeps the state current while the page is visible. Hidden tabs would use up the browser's few connections. */
export async function follow() {
  following?.abort();
  if (document.hidden) return;
  const { signal } = (following = new AbortController());
  /**
   * The first answer must not wait: the state may have changed, or the daemon may have returned.
   * @type {string | undefined}
   */
  let seen;
  let hasAskedForVersion = false;
  for (;;) {
    try {
      if (seen === undefined) await refreshMachine();
      daemon.state = await ask('state', { seen }, signal);
      [seen, daemon.isGone] = [daemon.state.digest, false];
      if (daemon.state.account?.web && !hasAskedForVersion) {
        hasAskedForVersion = true;
        void refreshVersion();
      }
    } catch {
      if (signal.aborted) return;
      [seen, daemon.isGone] = [undefined, true];
    }
    redraw();
    await new Promise((resume) => setTimeout(resume, daemon.isGone ? RETRY_PAUSE_MS : UPDATE_PAUSE_MS));
  }
}

/**
 * The parts of the page whose action is running.
 * @type {Set<string>}
 */
export const busy = new Set();

/**
 * Why the latest action of a part has failed.
 * @type {Map<string, string>}
 */
export const errors = new Map();

/**
 * Runs `work` unless that part of the page is busy, and shows its result.
 * @param {string} part
 * @param {() => Promise<unknown>} work
 */
export async function act(part, work) {
  if (busy.has(part)) return;
  busy.add(part);
  errors.delete(part);
  redraw();
  try {
    await work();
    daemon.state = await ask('state', {});
  } catch (error) {
    errors.set(part, messageOf(error));
  }
  busy.delete(part);
  redraw();
}
