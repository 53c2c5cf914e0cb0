import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import type { View } from '../../places/address';
import { HOME, nameOf } from '../../places/place';
import { detailsQuery } from '../../state/folder';
import { useMarks } from '../../state/marks';

/** Records recently opened files and folders, once they have loaded. */
export function useVisits(view: View) {
  const { marks } = useMarks('recent');
  const isPlace = view.view === 'preview' || (view.view === 'folder' && view.place.path !== '/');
  const place = isPlace ? view.place : HOME;
  const { isSuccess } = useQuery({ ...detailsQuery(place), enabled: isPlace });
  const kind = view.view === 'preview' ? 'file' : 'dir';
  useEffect(() => {
    if (isPlace && isSuccess) marks.add({ place, name: nameOf(place), kind });
  }, [marks, place, kind, isPlace, isSuccess]);
}
