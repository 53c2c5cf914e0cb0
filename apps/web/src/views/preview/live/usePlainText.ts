import { useSyncExternalStore } from 'react';
import type * as Y from 'yjs';

/** A live text as a string. It renders with every key, so only small components should use it. */
export function usePlainText(text: Y.Text): string {
  return useSyncExternalStore(
    (listener) => {
      text.observe(listener);
      return () => text.unobserve(listener);
    },
    () => text.toJSON(),
  );
}
