import { useState } from 'react';

export type Shape = 'list' | 'tiles';

const KEY = 'cloudsync.shape';

/** Whether folders are shown as lists or tiles. The choice is stored in the browser. */
export function useShape(): [Shape, (shape: Shape) => void] {
  const [shape, setShape] = useState<Shape>(() => (localStorage.getItem(KEY) === 'tiles' ? 'tiles' : 'list'));
  const choose = (chosen: Shape) => {
    localStorage.setItem(KEY, chosen);
    setShape(chosen);
  };
  return [shape, choose];
}
