import { useRef, type TouchEvent } from 'react';

/** Minimum swipe distance. The movement must also be mostly horizontal. */
const DISTANCE = 60;

/** Reports horizontal swipes: 1 for next, -1 for previous. Elements that pan opt out with `data-moves`. */
export function useSwipe(onStep: (step: 1 | -1) => void) {
  const start = useRef<{ x: number; y: number }>(undefined);
  return {
    onTouchStart: ({ touches, target }: TouchEvent) => {
      const touch = touches[0];
      const isFree =
        touches.length === 1 && (target as Element).closest('[data-moves], video, audio') === null;
      start.current = isFree && touch ? { x: touch.clientX, y: touch.clientY } : undefined;
    },
    onTouchEnd: ({ changedTouches }: TouchEvent) => {
      const touch = changedTouches[0];
      if (start.current === undefined || touch === undefined) return;
      const [x, y] = [touch.clientX - start.current.x, touch.clientY - start.current.y];
      start.current = undefined;
      if (Math.abs(x) > DISTANCE && Math.abs(x) > 2 * Math.abs(y)) onStep(x < 0 ? 1 : -1);
    },
  };
}
