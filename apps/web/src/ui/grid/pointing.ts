import type { KeyboardEvent, MouseEvent } from 'react';
import { extend, only, toggle, type Selection } from '../../state/selection';

/** Whether the event is for this element. React also bubbles events from menus rendered in a portal. */
export function isOwnEvent(event: MouseEvent | KeyboardEvent): boolean {
  return event.currentTarget.contains(event.target as Node);
}

/** The selection after a click with modifier keys. */
export function choose(
  selection: Selection,
  ids: readonly string[],
  id: string,
  event: MouseEvent,
): Selection {
  if (event.shiftKey) return extend(selection, ids, id);
  const isCheck = (event.target as Element).closest('[data-check]') !== null;
  return isCheck || event.ctrlKey || event.metaKey ? toggle(selection, id) : only(id);
}
