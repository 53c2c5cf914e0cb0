import { useState } from 'react';

/** Unsent input, keyed by its target. Survives reauthentication. */
const drafts = new Map<string, string>();

export function useDraft(key: string): [string, (text: string) => void] {
  const [text, setText] = useState(drafts.get(key) ?? '');
  const change = (changed: string) => {
    if (changed === '') drafts.delete(key);
    else drafts.set(key, changed);
    setText(changed);
  };
  return [text, change];
}
