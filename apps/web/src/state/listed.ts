/** Lists of files from many folders, such as search results. A preview that is opened from one stays within it. */
import { useEffect, useState } from 'react';
import type { View } from '../places/address';
import type { Place } from '../places/place';

const LISTS: readonly View['view'][] = ['search', 'offline', 'favourites', 'recent'];

/** The files of the list that is on screen. */
let listed: readonly Place[] = [];

export const listedFiles = () => listed;

export function useListedFiles(files: readonly Place[]) {
  useEffect(() => {
    listed = files;
  });
}

/** The list that is shown, or that the open preview came from. */
export function useList(view: View): View | undefined {
  const [last, setLast] = useState<View>();
  const list = view.view === 'preview' ? last : LISTS.includes(view.view) ? view : undefined;
  if (list !== last) setLast(list);
  return list;
}
