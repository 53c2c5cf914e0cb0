import { useEffect } from 'react';
import type { Action } from '../ui/Menu';

interface PaletteActions {
  /** The target of the actions. */
  what: string;
  actions: readonly Action[];
}

const registered = new Set<PaletteActions>();

/** Exposes a menu's or toolbar's actions in the command palette while it is mounted. */
export function usePaletteActions(what: string, actions: readonly Action[]) {
  useEffect(() => {
    const entry = { what, actions };
    registered.add(entry);
    return () => {
      registered.delete(entry);
    };
  });
}

export function allPaletteActions(): readonly PaletteActions[] {
  return [...registered];
}
