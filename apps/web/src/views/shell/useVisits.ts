import { useQueryClient } from '@tanstack/react-query';
import { useEffect } from 'react';
import type { View } from '../../places/address';
import { parentOf, nameOf } from '../../places/place';
import type { Folder } from '../../state/folder';
import { keys } from '../../state/keys';
import { useMarks } from '../../state/marks';

/** Records recently opened files and folders. */
export function useVisits(view: View) {
  const client = useQueryClient();
  const { marks } = useMarks('recent');
  useEffect(() => {
    const isPlace = view.view === 'preview' || (view.view === 'folder' && view.place.path !== '/');
    if (!isPlace) return;
    const { place } = view;
    const known = client.getQueryData<Folder>(keys.folder(parentOf(place)));
    const entry = known?.entries.find(({ name }) => name === nameOf(place));
    const kind = view.view === 'preview' ? 'file' : 'dir';
    marks.add({ place, name: nameOf(place), kind, media_type: entry?.media_type ?? '' });
  }, [client, marks, view]);
}
