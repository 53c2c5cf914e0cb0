import { useState } from 'react';

/**
 * Offset from a row's index to its element key. Rows keep their elements during normal scrolling; after a
 * jump, the new rows reuse all existing elements, since creating them is slow.
 */
export function useShift(start: number, count: number): number {
  const [known, setKnown] = useState({ start, shift: 0 });
  if (start === known.start) return known.shift;
  const distance = start - known.start;
  const shift = known.shift + (Math.abs(distance) >= count ? distance : 0);
  setKnown({ start, shift });
  return shift;
}
