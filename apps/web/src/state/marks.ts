import { use, useMemo, useSyncExternalStore } from 'react';
import type { Kind } from '../api/schema';
import { isSame, type Place } from '../places/place';
import { SessionContext } from './session';

/** A starred or recently opened file or folder. */
export interface Mark {
  place: Place;
  name: string;
  kind: Kind;
  /** When it was starred or last opened. */
  time: number;
}

export type MarkKind = 'favourites' | 'recent';

const RECENT_COUNT_MAX = 50;

const listeners = new Set<() => void>();

function subscribe(listener: () => void) {
  listeners.add(listener);
  window.addEventListener('storage', listener);
  return () => {
    listeners.delete(listener);
    window.removeEventListener('storage', listener);
  };
}

/** One user's marks, stored in this browser. */
export class Marks {
  readonly #key: string;

  /** `home` is the user's home id, which separates users and clusters. */
  constructor(kind: MarkKind, home: string) {
    this.#key = `cloudsync.${kind}.${home}`;
  }

  /** The stored text, which is stable until something changes. */
  readonly text = () => localStorage.getItem(this.#key) ?? '[]';

  read(): Mark[] {
    try {
      const known = JSON.parse(this.text()) as unknown;
      return Array.isArray(known) ? (known as Mark[]) : [];
    } catch {
      return [];
    }
  }

  #write(marks: Mark[]) {
    localStorage.setItem(this.#key, JSON.stringify(marks));
    for (const listener of listeners) listener();
  }

  has(place: Place): boolean {
    return this.read().some((mark) => isSame(mark.place, place));
  }

  /** Adds a mark at the front of the list. */
  add(mark: Omit<Mark, 'time'>) {
    const others = this.read().filter(({ place }) => !isSame(place, mark.place));
    this.#write([{ ...mark, time: Date.now() }, ...others].slice(0, RECENT_COUNT_MAX * 4));
  }

  remove(place: Place) {
    this.#write(this.read().filter((mark) => !isSame(mark.place, place)));
  }
}

/** The user's marks of one kind. Link guests have none. */
export function useMarks(kind: MarkKind): { marks: Marks; all: Mark[] } {
  const home = use(SessionContext)?.home ?? 'nobody';
  const marks = useMemo(() => new Marks(kind, home), [kind, home]);
  const text = useSyncExternalStore(subscribe, marks.text);
  const all = useMemo(() => {
    const known = text === '' ? [] : marks.read();
    return kind === 'recent' ? known.slice(0, RECENT_COUNT_MAX) : known;
  }, [text, marks, kind]);
  return { marks, all };
}
