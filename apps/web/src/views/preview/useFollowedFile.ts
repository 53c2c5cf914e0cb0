import { useQuery } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import { fetchItem, placeOf } from '../../api/items';
import type { Entry } from '../../api/schema';
import { isSame, type Place } from '../../places/place';
import { replaceView } from '../../places/router';
import { keys } from '../../state/keys';

interface Shown {
  entry: Entry;
  place: Place;
  /** Where the file has gone, until the address follows. */
  target?: Place;
  /** Its id there, which is a new one with another owner. */
  targetId?: string;
  /** The path at which it was opened. */
  key: string;
}

/**
 * Follows the open file when it is renamed or moved, so that nobody's typing is interrupted. `key` stays the
 * same meanwhile. `isMissing` says that nothing is at `place` any more.
 */
export function useFollowedFile(place: Place, current: Entry | undefined, isMissing: boolean) {
  const [last, setLast] = useState<Shown>();
  const isHere = [last?.place, last?.target].some((each) => each && isSame(each, place));
  const shown = last && (isHere || last.entry.id === current?.id) ? last : undefined;
  const id = isMissing && place.link === undefined ? shown?.entry.id : undefined;
  const { data: found, isError } = useQuery({
    queryKey: keys.whereabouts(id, place),
    queryFn: () => fetchItem(id ?? '').then((item) => ({ id: item.id, place: placeOf(item) })),
    enabled: id !== undefined,
    gcTime: 0,
  });
  const [target, targetId] = [found?.place, found?.id ?? shown?.targetId];
  const isCopy = current !== undefined && current.id === targetId && current.id !== shown?.entry.id;
  const key = isCopy ? current.id : (shown?.key ?? place.path);
  const entry = current ?? shown?.entry;
  if (entry && (entry !== last?.entry || target !== last.target || !isSame(place, last.place)))
    setLast({ entry, place, target, targetId, key });
  useEffect(() => {
    if (target) replaceView({ view: 'preview', place: target });
  }, [target]);
  return { entry, key, isFollowing: id !== undefined && !isError };
}
