import { createContext, use, type ReactNode } from 'react';
import { createPortal } from 'react-dom';

/** The toolbar slot for the viewer's buttons. */
export const ToolsSlot = createContext<HTMLElement | null>(null);

/** Renders buttons in the toolbar. */
export function Tools({ children }: { children: ReactNode }) {
  const slot = use(ToolsSlot);
  return slot && createPortal(children, slot);
}
