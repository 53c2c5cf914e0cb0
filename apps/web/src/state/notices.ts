import { useSyncExternalStore } from 'react';
import { toProblem } from '../api/problem';

/** A temporary toast message. */
export interface Notice {
  id: number;
  text: string;
  isProblem: boolean;
  action?: { label: string; run: () => unknown };
}

/** Maximum number of toasts shown; more would cover the page. */
const COUNT_MAX = 3;

let notices: readonly Notice[] = [];
let count = 0;
const listeners = new Set<() => void>();

function set(changed: readonly Notice[]) {
  notices = changed.slice(-COUNT_MAX);
  for (const listener of listeners) listener();
}

export function notify(text: string, action?: Notice['action']) {
  const notice: Notice = { id: ++count, text, isProblem: false };
  set([...notices, action ? { ...notice, action } : notice]);
}

export function notifyProblem(error: unknown) {
  set([...notices, { id: ++count, text: toProblem(error).message, isProblem: true }]);
}

export function dismiss(id: number) {
  set(notices.filter((notice) => notice.id !== id));
}

export function useNotices(): readonly Notice[] {
  return useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => notices,
  );
}
