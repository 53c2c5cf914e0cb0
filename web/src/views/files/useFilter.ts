import { useDeferredValue, useMemo, useState } from 'react';
import type { Entry } from '../../api/types';
import { plain } from '../../text/text';

/** Filters entries to those whose names contain every typed word. */
export function useFilter(entries: readonly Entry[]) {
  const [text, setText] = useState('');
  const wanted = useDeferredValue(text);
  const isOn = wanted.trim() !== '';
  const names = useMemo(() => (isOn ? entries.map(({ name }) => plain(name)) : []), [entries, isOn]);
  const shown = useMemo(() => {
    if (!isOn) return entries;
    const parts = plain(wanted).split(/\s+/);
    return entries.filter((_, place) => parts.every((part) => names[place]?.includes(part)));
  }, [entries, names, wanted, isOn]);
  return { text, setText, shown };
}
