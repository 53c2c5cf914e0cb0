import { useEffect } from 'react';
import type { Action } from '../ui/Menu';

interface Offer {
  /** The target of the actions. */
  what: string;
  actions: readonly Action[];
}

const offers = new Set<Offer>();

/** Exposes a menu's or toolbar's actions in the command palette while it is mounted. */
export function useOffer(what: string, actions: readonly Action[]) {
  useEffect(() => {
    const offer = { what, actions };
    offers.add(offer);
    return () => {
      offers.delete(offer);
    };
  });
}

export function allOffers(): readonly Offer[] {
  return [...offers];
}
