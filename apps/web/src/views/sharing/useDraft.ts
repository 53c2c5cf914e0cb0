import { useState } from 'react';
import { holders } from '../../state/leftovers';
import { NOBODY, type Picking } from './recipients';

type Draft = Picking & { message: string };

/** Unsent input, keyed by its target. Survives reauthentication. */
const drafts = new Map<string, Draft>();
holders.add({ forget: () => drafts.clear() });

export function useDraft(key: string): [Draft, (change: Partial<Draft>) => void] {
  const [draft, setDraft] = useState(drafts.get(key) ?? { ...NOBODY, message: '' });
  const update = (change: Partial<Draft>) => {
    const changed = { ...draft, ...change };
    if (changed.text === '' && changed.chosen.length === 0) drafts.delete(key);
    else drafts.set(key, changed);
    setDraft(changed);
  };
  return [draft, update];
}
