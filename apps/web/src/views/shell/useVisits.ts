import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect } from 'react';
import type { View } from '../../places/address';
import { HOME, isSame } from '../../places/place';
import { showItemId } from '../../places/router';
import { detailsQuery } from '../../state/folder';
import { markOpened } from '../../state/marks';

/** Once a file or folder has loaded, puts its id in the address bar and lists it as recent. */
export function useVisits(view: View) {
  const client = useQueryClient();
  const isItem = (view.view === 'preview' || view.view === 'folder') && !isSame(view.place, HOME);
  const place = isItem ? view.place : HOME;
  const { data, isSuccess } = useQuery({ ...detailsQuery(place), enabled: isItem });
  const id = isItem && isSuccess ? data.id : undefined;
  useEffect(() => {
    if (id === undefined) return;
    showItemId(id);
    markOpened(client, place);
  }, [client, place, id]);
}
