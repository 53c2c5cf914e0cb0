import { useEffect } from 'react';
import { usePhotos } from '../../photos/pages';
import type { Place } from '../../places/place';
import { PreviewView } from '../preview/lazy';
import type { Sibling, Siblings } from '../preview/useSiblings';

/** How far a picture is looked for when others have been added or removed before it. */
const REACH = 50;

interface Props {
  folder: Place;
  place: Place;
  count: number;
  /** Where the picture was last seen in the timeline. */
  position: number;
  onPosition: (position: number) => void;
}

/** Shows one picture, with its neighbours in the timeline a swipe away. */
export function PhotoViewer({ folder, place, count, position, onPosition }: Props) {
  const [first, last] = [Math.max(0, position - REACH), Math.min(count - 1, position + REACH)];
  const { photoAt } = usePhotos(folder, first, last, true);
  const near: (Sibling & { index: number })[] = [];
  for (let index = first; index <= last; index++) {
    const photo = photoAt(index);
    if (photo) near.push({ index, place: { ...folder, path: photo.path }, entry: photo.entry });
  }
  const at = near.findIndex((photo) => photo.place.path === place.path);
  const index = near[at]?.index ?? -1;
  useEffect(() => {
    if (index >= 0) onPosition(index);
  }, [index, onPosition]);
  const siblings: Siblings = {
    entry: near[at]?.entry,
    taken: at < 0 ? undefined : photoAt(index)?.taken,
    index,
    count,
    previous: at < 0 ? undefined : near[at - 1],
    next: at < 0 ? undefined : near[at + 1],
    origin: { view: 'photos', folder },
    viewOf: ({ path }) => ({ view: 'photos', folder, shown: path }),
  };
  return <PreviewView place={place} siblings={siblings} />;
}
