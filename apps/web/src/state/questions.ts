import { useSyncExternalStore } from 'react';

/** A step that the user must confirm. */
export interface Question {
  title: string;
  text: string;
  submit: string;
  /** Confirming loses nothing. */
  isHarmless?: boolean;
}

let open: (Question & { answer: (isConfirmed: boolean) => void }) | undefined;
const listeners = new Set<() => void>();

function set(changed: typeof open) {
  open = changed;
  for (const listener of listeners) listener();
}

/** Resolves to whether the user confirmed. A newer question cancels this one. */
export function confirm(question: Question): Promise<boolean> {
  open?.answer(false);
  return new Promise((resolve) => {
    const answer = (isConfirmed: boolean) => {
      set(undefined);
      resolve(isConfirmed);
    };
    set({ ...question, answer });
  });
}

export function useQuestion() {
  return useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => open,
  );
}
