/** Touch in lists: a tap opens a row, a long press selects it, and then taps select more. */
import type { HTMLAttributes, SyntheticEvent } from 'react';
import { toggle, type Selection } from '../../state/selection';
import { isOwnEvent } from './pointing';

const LONG_PRESS_MS = 450;
/** A finger that moves further is scrolling. */
const SLOP = 10;

/** The last touch, until a mouse is used. */
let press: { x: number; y: number; timer: ReturnType<typeof setTimeout>; isLong: boolean } | undefined;

interface List {
  selection: Selection;
  onSelect: (selection: Selection) => void;
}

/** Whether the current click comes from a finger. */
export function isTouch(): boolean {
  return press !== undefined;
}

/** The handlers of a row. They come before those for the mouse, and keep touches from them. */
export function touchProps(
  { selection, onSelect }: List,
  id: string,
  open: (() => void) | undefined,
): HTMLAttributes<HTMLElement> {
  const release = () => clearTimeout(press?.timer);
  const hold = () => {
    release();
    if (press === undefined || press.isLong) return;
    press.isLong = true;
    onSelect(toggle(selection, id));
  };
  const swallow = (event: SyntheticEvent) => {
    event.preventDefault();
    event.stopPropagation();
  };
  return {
    onPointerDown: (event) => {
      release();
      press = undefined;
      const isButton = (event.target as Element).closest('button') !== null;
      if (event.pointerType !== 'touch' || !event.isPrimary || isButton || !isOwnEvent(event)) return;
      // The context menu would open on a long press.
      event.preventDefault();
      press = { x: event.clientX, y: event.clientY, timer: setTimeout(hold, LONG_PRESS_MS), isLong: false };
    },
    onPointerMove: ({ clientX, clientY }) => {
      if (press && Math.hypot(clientX - press.x, clientY - press.y) > SLOP) release();
    },
    onPointerUp: release,
    onPointerCancel: release,
    // Android reports a long press as one of these.
    onContextMenuCapture: (event) => {
      if (press === undefined) return;
      swallow(event);
      hold();
    },
    onDragStartCapture: (event) => {
      if (press !== undefined) swallow(event);
    },
    onDoubleClickCapture: (event) => {
      if (press !== undefined) swallow(event);
    },
    onClickCapture: (event) => {
      if (press === undefined || !isOwnEvent(event)) return;
      const target = event.target as Element;
      const isChoosing = selection.chosen.size > 0 || target.closest('[data-check]') !== null;
      if (!press.isLong && !isChoosing && target.closest('a') !== null) return;
      swallow(event);
      if (press.isLong) return;
      if (isChoosing || open === undefined) onSelect(toggle(selection, id));
      else open();
    },
  };
}
