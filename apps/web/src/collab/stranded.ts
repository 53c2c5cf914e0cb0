/** The texts that the server has refused, which the user can still rescue. */
import { useSyncExternalStore } from 'react';
import type { Problem } from '../api/problem';
import type { Refusal } from './closing';
import type { LiveFile } from './unsent';

export interface Stranded {
  file: LiveFile;
  text: string;
  reason: Refusal | 'conflict' | Problem;
  /** Removes the text from the browser. Otherwise the next page load sends or offers it again. */
  discard: () => Promise<unknown>;
}

let all: readonly Stranded[] = [];
const listeners = new Set<() => void>();

function set(changed: readonly Stranded[]) {
  all = changed;
  for (const listener of listeners) listener();
}

export function addStranded(stranded: Stranded) {
  set([...all, stranded]);
}

export function removeStranded(stranded: Stranded) {
  set(all.filter((each) => each !== stranded));
}

export function useStranded(owner: string): Stranded | undefined {
  return useSyncExternalStore(
    (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    () => all.find(({ file }) => file.owner === owner),
  );
}
