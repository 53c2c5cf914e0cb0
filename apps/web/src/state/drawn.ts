/** Lets a start draw the list first, and all that surrounds it in the next frame. */
import { startTransition, useEffect, useState } from 'react';

let isDrawn = false;
let drawing: Promise<void> | undefined;

/** False only until the app's first frame. What it then adds is rendered in slices, so the list already answers. */
export function useIsDrawn(): boolean {
  const [is, set] = useState(isDrawn || document.hidden);
  useEffect(() => {
    if (is) return;
    drawing ??= new Promise((done) => requestAnimationFrame(() => setTimeout(done)));
    void drawing.then(() => {
      isDrawn = true;
      startTransition(() => set(true));
    });
  }, [is]);
  return is;
}
