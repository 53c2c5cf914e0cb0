import { useEffect } from 'react';
import type { View } from '../../places/address';
import { nameOf } from '../../places/place';
import { useMarks } from '../../state/marks';

/** Records recently opened files and folders. */
export function useVisits(view: View) {
  const { marks } = useMarks('recent');
  useEffect(() => {
    const isPlace = view.view === 'preview' || (view.view === 'folder' && view.place.path !== '/');
    if (!isPlace) return;
    const { place } = view;
    const kind = view.view === 'preview' ? 'file' : 'dir';
    marks.add({ place, name: nameOf(place), kind });
  }, [marks, view]);
}
