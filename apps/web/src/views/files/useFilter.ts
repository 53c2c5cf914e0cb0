import { useDeferredValue, useMemo, useState } from 'react';
import type { Entry } from '../../api/schema';
import { foldForSearch } from '../../text/text';

/** Filters entries to those whose names contain every typed word. */
export function useFilter(entries: readonly Entry[]) {
  const [text, setText] = useState('');
  const wanted = useDeferredValue(text);
  const isOn = wanted.trim() !== '';
  const names = useMemo(() => (isOn ? entries.map(({ name }) => foldForSearch(name)) : []), [entries, isOn]);
  const shown = useMemo(() => {
    if (!isOn) return entries;
    const parts = foldForSearch(wanted).split(/\s+/);
    return entries.filter((_, index) => parts.every((part) => names[index]?.includes(part)));
  }, [entries, names, wanted, isOn]);
  return { text, setText, shown };
}
