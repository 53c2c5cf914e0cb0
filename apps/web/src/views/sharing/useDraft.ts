import { useState } from 'react';
import { NOBODY, type Picking } from './recipients';

/** Unsent input, keyed by its target. Survives reauthentication. */
const drafts = new Map<string, Picking>();

export function useDraft(key: string): [Picking, (picking: Picking) => void] {
  const [picking, setPicking] = useState(drafts.get(key) ?? NOBODY);
  const change = (changed: Picking) => {
    if (changed.text === '' && changed.chosen.length === 0) drafts.delete(key);
    else drafts.set(key, changed);
    setPicking(changed);
  };
  return [picking, change];
}
