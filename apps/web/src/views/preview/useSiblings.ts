import { useEffect, useMemo } from 'react';
import { pictureAddress } from '../../api/thumbnails';
import type { Entry } from '../../api/schema';
import { parentOf, childOf, nameOf, type Place } from '../../places/place';
import { useFolder } from '../../state/folder';
import { isSystemFile } from '../../state/names';
import { sorted } from '../../state/sorting';
import { useOrder } from '../files/useOrder';
import { viewerOf } from './kind';

export interface Siblings {
  entry: Entry | undefined;
  /** Position among the folder's files in the current sort order; -1 until known. */
  index: number;
  count: number;
  previous: Entry | undefined;
  next: Entry | undefined;
}

/** A file's neighbours in its folder. */
export function useSiblings(place: Place): Siblings {
  const folder = parentOf(place);
  const { data } = useFolder(folder);
  const [order] = useOrder();
  const files = useMemo(
    () => sorted(data?.entries.filter((entry) => entry.kind === 'file' && !isSystemFile(entry)) ?? [], order),
    [data, order],
  );
  const name = nameOf(place);
  const index = useMemo(() => files.findIndex((file) => file.name === name), [files, name]);
  const [previous, next] = index < 0 ? [] : [files[index - 1], files[index + 1]];
  usePreloadPicture(folder, next);
  usePreloadPicture(folder, previous);
  return { entry: files[index], index, count: files.length, previous, next };
}

/** Preloads an image, except through a share link, where every download is counted. */
function usePreloadPicture(folder: Place, file: Entry | undefined) {
  const isWanted = folder.link === undefined && file !== undefined && viewerOf(file) === 'picture';
  const address = isWanted ? pictureAddress(childOf(folder, file.name), file) : undefined;
  useEffect(() => {
    if (address !== undefined) new Image().src = address;
  }, [address]);
}
