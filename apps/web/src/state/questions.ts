import { useSyncExternalStore } from 'react';
import type { Kind } from '../api/schema';
import type { Place } from '../places/place';
import { Store } from './store';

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

/** An entry is to go to a place that is taken. */
export interface NameQuestion {
  place: Place;
  /** Of the entry that arrives. */
  kind: Kind;
  canReplace: boolean;
  /** How many more such questions would follow. */
  others: number;
}

export type NameAnswer =
  | { choice: 'replace' | 'keep-both' | 'skip'; isForAll: boolean }
  | { choice: 'rename'; name: string; isForAll?: undefined };

/** The first is shown, and the others wait. */
export const nameQuestions = new Store<
  readonly (NameQuestion & { id: number; answer: (answer: NameAnswer) => void })[]
>([]);
let count = 0;

export function askAboutName(question: NameQuestion): Promise<NameAnswer> {
  const id = ++count;
  return new Promise((resolve) => {
    const answer = (given: NameAnswer) => {
      nameQuestions.set(nameQuestions.get().filter((each) => each.id !== id));
      resolve(given);
    };
    nameQuestions.set([...nameQuestions.get(), { ...question, id, answer }]);
  });
}
