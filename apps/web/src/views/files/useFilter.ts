import { useDeferredValue, useMemo, useState } from 'react';
import type { Entry } from '../../api/schema';
import { isSystemFile } from '../../state/names';
import { foldForSearch } from '../../text/text';

/** Filters entries to those whose names contain every typed word. System files show only in such a search. */
export function useFilter(entries: readonly Entry[]) {
  const [text, setText] = useState('');
  const wanted = useDeferredValue(text);
  const isOn = wanted.trim() !== '';
  const names = useMemo(() => (isOn ? entries.map(({ name }) => foldForSearch(name)) : []), [entries, isOn]);
  const shown = useMemo(() => {
    if (!isOn) return entries.filter((entry) => !isSystemFile(entry));
    const parts = foldForSearch(wanted).split(/\s+/);
    return entries.filter((_, index) => parts.every((part) => names[index]?.includes(part)));
  }, [entries, names, wanted, isOn]);
  return { text, setText, shown, isOn };
}
