import { useRef, type TouchEvent } from 'react';

/** Minimum swipe distance. The movement must also be mostly horizontal. */
const DISTANCE = 60;
/** Browsers draw the seek bar within this distance of a player's lower edge. */
const CONTROLS_HEIGHT = 96;

/** Reports horizontal swipes: 1 for next, -1 for previous. Elements that pan opt out with `data-moves`. */
export function useSwipe(onStep: (step: 1 | -1) => void) {
  const start = useRef<{ x: number; y: number }>(undefined);
  return {
    onTouchStartCapture: ({ touches, target }: TouchEvent) => {
      const touch = touches[0];
      const isFree = touch && touches.length === 1 && !isTaken(target as Element, touch.clientY);
      start.current = isFree ? { x: touch.clientX, y: touch.clientY } : undefined;
    },
    onTouchEndCapture: ({ changedTouches }: TouchEvent) => {
      const touch = changedTouches[0];
      if (start.current === undefined || touch === undefined) return;
      const [x, y] = [touch.clientX - start.current.x, touch.clientY - start.current.y];
      start.current = undefined;
      if (Math.abs(x) > DISTANCE && Math.abs(x) > 2 * Math.abs(y)) onStep(x < 0 ? 1 : -1);
    },
  };
}

/** Whether a drag from here moves something else. */
function isTaken(target: Element, y: number): boolean {
  if (!(target instanceof HTMLVideoElement)) return target.closest('[data-moves], audio') !== null;
  return document.fullscreenElement === target || y > target.getBoundingClientRect().bottom - CONTROLS_HEIGHT;
}
