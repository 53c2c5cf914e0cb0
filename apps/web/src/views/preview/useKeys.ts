import { useEffect, useEffectEvent } from 'react';

/** View-wide shortcuts, active unless the focused element needs the keys. */
export function useKeys(keys: Record<string, () => void>) {
  const onKey = useEffectEvent((event: KeyboardEvent) => {
    const run = keys[event.key];
    const isPlain = !event.ctrlKey && !event.metaKey && !event.altKey;
    if (run === undefined || !isPlain || event.defaultPrevented || isHandledByTarget(event)) return;
    event.preventDefault();
    run();
  });
  useEffect(() => {
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
}

/** Handles the usual save shortcut, wherever the focus is. */
export function useSaveKey(save: () => void) {
  const onKey = useEffectEvent((event: KeyboardEvent) => {
    if (event.key.toLowerCase() !== 's' || !(event.ctrlKey || event.metaKey) || event.altKey) return;
    event.preventDefault();
    save();
  });
  useEffect(() => {
    window.addEventListener('keydown', onKey);
    return () => window.removeEventListener('keydown', onKey);
  }, []);
}

/** True if the focus is in an input, a player, a menu or a prompt. */
function isHandledByTarget(event: KeyboardEvent): boolean {
  const [target] = event.composedPath();
  if (!(target instanceof HTMLElement)) return false;
  const isTyping = target.isContentEditable || target.matches('input, select, textarea, video, audio');
  return isTyping || target.closest('.dialog, .menu') !== null;
}
