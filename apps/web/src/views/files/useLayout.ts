import { useState } from 'react';

export type Layout = 'list' | 'tiles';

const KEY = 'cloudsync.shape';

/** Whether folders are shown as lists or tiles. The choice is stored in the browser. */
export function useLayout(): [Layout, (layout: Layout) => void] {
  const [layout, setLayout] = useState<Layout>(() =>
    localStorage.getItem(KEY) === 'tiles' ? 'tiles' : 'list',
  );
  const choose = (chosen: Layout) => {
    localStorage.setItem(KEY, chosen);
    setLayout(chosen);
  };
  return [layout, choose];
}
