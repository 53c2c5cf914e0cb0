import { useEffect, useState } from 'react';

/** A pause in typing of this many milliseconds starts a search. */
const TYPING_PAUSE = 150;

/** A search text, once the user has stopped typing. */
export function useSettled(text: string): string {
  const [settled, setSettled] = useState(text);
  useEffect(() => {
    const timer = setTimeout(setSettled, TYPING_PAUSE, text);
    return () => clearTimeout(timer);
  }, [text]);
  return settled.trim();
}
