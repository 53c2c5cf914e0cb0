import { createContext, use, type ReactNode } from 'react';
import { createPortal } from 'react-dom';

/** The toolbar slot for the viewer's buttons. */
export const ToolsSlot = createContext<HTMLElement | null>(null);

/** Puts buttons into the bar. */
export function Tools({ children }: { children: ReactNode }) {
  const slot = use(ToolsSlot);
  return slot && createPortal(children, slot);
}
