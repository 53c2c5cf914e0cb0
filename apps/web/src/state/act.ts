/** How work starts that nobody awaits. The lints leave a view no other way, so no failure is dropped by accident. */
import { notifyProblem } from './notices';

/** Does what the user asked for, and shows why if it fails. Buttons, menus and notices run their actions through this. */
export function act(action: () => unknown) {
  // The action starts within the event, which file pickers and the clipboard require.
  new Promise((resolve) => resolve(action())).catch(showFailure);
}

/** For work that the user did not ask for and that is tried again, or whose failure a form shows already. */
export function quietly(work: Promise<unknown>) {
  work.catch(() => undefined);
}

/** The last resort. What arrives here is a fault of the app, so it also stays in the console and fails a page test. */
export function showUncaughtErrors() {
  addEventListener('unhandledrejection', ({ reason }) => showFailure(reason));
  addEventListener('error', ({ error }) => {
    // Browsers also report harmless delays of layout this way, without an error.
    if (error instanceof Error) showFailure(error);
  });
}

function showFailure(error: unknown) {
  const isCancelled = error instanceof DOMException && error.name === 'AbortError';
  if (isCancelled) return;
  notifyProblem(error);
}
