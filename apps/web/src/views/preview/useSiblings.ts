import { useQueryClient } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import { fetchImage, pictureAddress } from '../../api/thumbnails';
import type { Entry } from '../../api/schema';
import type { View } from '../../places/address';
import { childOf, isSame, nameOf, parentOf, type Place } from '../../places/place';
import { quietly } from '../../state/act';
import { isSavingData } from '../../state/device';
import { useFolder } from '../../state/folder';
import { keys } from '../../state/keys';
import { listedFiles } from '../../state/listed';
import { isSystemFile } from '../../state/names';
import { keepImage, recentImage } from '../../state/recent-images';
import { sorted } from '../../state/sorting';
import { useOrder } from '../files/useOrder';
import { viewerOf } from './kind';

export interface Sibling {
  place: Place;
  entry?: Entry;
}

/** The files that a preview steps through. */
export interface Siblings {
  entry: Entry | undefined;
  /** When the open photo was taken: the camera's time, as if it were UTC. */
  taken?: number | undefined;
  /** The open file's position among them; -1 until known. */
  index: number;
  count: number;
  previous: Sibling | undefined;
  next: Sibling | undefined;
  /** The view that lists them. */
  origin: View;
  viewOf: (file: Place) => View;
}

/** A file's neighbours in its folder, in the current sort order. */
export function useSiblings(place: Place): Siblings {
  const folder = parentOf(place);
  const { data } = useFolder(folder, true);
  const [order] = useOrder();
  const files = useMemo(
    () => sorted(data?.entries.filter((entry) => entry.kind === 'file' && !isSystemFile(entry)) ?? [], order),
    [data, order],
  );
  const name = nameOf(place);
  const index = useMemo(() => files.findIndex((file) => file.name === name), [files, name]);
  const near = index < 0 ? [] : [files[index - 1], files[index + 1]];
  const [previous, next] = near.map((entry) => entry && { place: childOf(folder, entry.name), entry });
  return {
    entry: files[index],
    index,
    count: files.length,
    previous,
    next,
    origin: { view: 'folder', place: folder },
    viewOf: (file) => ({ view: 'preview', place: file }),
  };
}

/** A file's neighbours in a list, as that was when the preview opened: *Recent* changes with every step. */
export function useListedSiblings(place: Place, origin: View): Siblings {
  const client = useQueryClient();
  const [files] = useState(listedFiles);
  useEffect(
    // The preview may have renamed or deleted some of them.
    () => () =>
      [keys.allSearches, keys.marks].forEach((queryKey) => void client.invalidateQueries({ queryKey })),
    [client],
  );
  const index = files.findIndex((file) => isSame(file, place));
  const near = index < 0 ? [] : [files[index - 1], files[index + 1]];
  const [previous, next] = near.map((file) => file && { place: file });
  const viewOf = (file: Place): View => ({ view: 'preview', place: file });
  return { entry: undefined, index, count: files.length, previous, next, origin, viewOf };
}

/** Preloads an image, except through a share link, where every download is counted. */
export function usePreloadPicture(file: Sibling | undefined) {
  const { place, entry } = file ?? {};
  const isWanted =
    place && entry && place.link === undefined && viewerOf(entry) === 'picture' && !isSavingData();
  const address = isWanted ? pictureAddress(place, entry) : undefined;
  const etag = entry?.etag ?? '';
  useEffect(() => {
    if (address === undefined || recentImage(address + etag) !== undefined) return undefined;
    const stop = new AbortController();
    // The viewer reports a failure when it asks again.
    quietly(fetchImage(address, stop.signal).then((image) => keepImage(address + etag, image)));
    return () => stop.abort();
  }, [address, etag]);
}
