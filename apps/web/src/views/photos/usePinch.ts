import { useEffect, useEffectEvent, type RefObject } from 'react';

/** How much the fingers must spread or close for one step. */
const STEP_RATIO = 1.3;

/** Reports a pinch with two fingers in steps: 1 for apart, -1 for together. */
export function usePinch(box: RefObject<HTMLElement | null>, onStep: (step: 1 | -1) => void) {
  const step = useEffectEvent(onStep);
  useEffect(() => {
    const stop = new AbortController();
    let start = 0;
    const follow = ({ touches: [one, other] }: TouchEvent) => {
      const spread = one && other ? Math.hypot(one.clientX - other.clientX, one.clientY - other.clientY) : 0;
      const isStep = start > 0 && spread > 0 && Math.max(spread / start, start / spread) >= STEP_RATIO;
      if (isStep) step(spread > start ? 1 : -1);
      if (isStep || start === 0 || spread === 0) start = spread;
    };
    for (const name of ['touchstart', 'touchmove', 'touchend'] as const)
      box.current?.addEventListener(name, follow, { passive: true, signal: stop.signal });
    return () => stop.abort();
  }, [box]);
}
