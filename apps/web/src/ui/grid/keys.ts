import { useRef, type KeyboardEvent } from 'react';

/** The row index that a key moves to; `undefined` for other keys. */
export function stepOf(
  { key }: KeyboardEvent,
  active: number,
  count: number,
  page: number,
): number | undefined {
  switch (key) {
    case 'ArrowDown':
      return active + 1;
    case 'ArrowUp':
      return active < 0 ? count - 1 : active - 1;
    case 'PageDown':
      return active + page;
    case 'PageUp':
      return active - page;
    case 'Home':
      return 0;
    case 'End':
      return count - 1;
    default:
      return undefined;
  }
}

/** Keystrokes less than this many milliseconds apart form one prefix. */
const PAUSE = 800;

/** Finds the next row whose text starts with the typed prefix. */
export function useTypeAhead(textsOf: () => string[]) {
  const typed = useRef({ text: '', time: 0 });
  return (event: KeyboardEvent, active: number): number | undefined => {
    const { key, timeStamp } = event;
    if (key.length !== 1 || key === ' ' || event.ctrlKey || event.metaKey || event.altKey) return undefined;
    const isNew = timeStamp - typed.current.time > PAUSE;
    const text = (isNew ? '' : typed.current.text) + key.toLowerCase();
    typed.current = { text, time: timeStamp };
    const texts = textsOf();
    // A longer prefix may still match the current row.
    const start = Math.max(active, 0) + (isNew && active >= 0 ? 1 : 0);
    for (let step = 0; step < texts.length; step++) {
      const index = (start + step) % texts.length;
      if (texts[index]?.toLowerCase().startsWith(text)) return index;
    }
    return undefined;
  };
}
