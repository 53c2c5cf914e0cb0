/** The parts of a timeline that are on the screen. */
import { useQueries, useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect, useState } from 'react';
import { fetchPhotos } from '../api/photos';
import { toProblem } from '../api/problem';
import type { Photo, PhotoPage } from '../api/schema';
import { useWatch } from '../live/useWatch';
import type { Place } from '../places/place';
import { keys } from '../state/keys';

const PAGE_SIZE = 100;
/** The index says nothing when it has caught up or is back. A hidden page does not ask. */
const INDEXING_PERIOD_MS = 2000;

function partQuery(folder: Place, offset: number, limit: number) {
  return {
    queryKey: keys.photos(folder, offset, limit),
    queryFn: ({ signal }: { signal: AbortSignal }) => fetchPhotos(folder, offset, limit, signal),
    refetchInterval: ({
      state: { data, error },
    }: {
      state: { data: PhotoPage | undefined; error: Error | null };
    }) => (error ? toProblem(error).isTransient : typeof data?.indexing === 'number') && INDEXING_PERIOD_MS,
    staleTime: 10_000,
    gcTime: 30_000,
  };
}

/** The months of a timeline, kept up to date. */
export function useMonths(folder: Place) {
  const client = useQueryClient();
  const update = useWatch(folder);
  useEffect(() => {
    if (update) void client.invalidateQueries({ queryKey: keys.allPhotos }, { cancelRefetch: false });
  }, [client, update]);
  const { data, error, refetch } = useQuery(partQuery(folder, 0, 0));
  // A query without data forgets its failure whenever it asks again, which this one does all the time.
  const [lastError, setLastError] = useState(error);
  if (error !== null && error !== lastError) setLastError(error);
  return { data, error: data === undefined ? (error ?? lastError) : error, refetch };
}

/**
 * Looks up the pictures from `first` to `last`: `undefined` until one has loaded, `null` if it has gone. Without
 * `shouldLoad`, only the cache is read.
 */
export function usePhotos(folder: Place, first: number, last: number, shouldLoad: boolean) {
  const start = Math.floor(Math.max(first, 0) / PAGE_SIZE);
  const pages = useQueries({
    queries: Array.from({ length: Math.floor(last / PAGE_SIZE) + 1 - start }, (_, at) => ({
      ...partQuery(folder, (start + at) * PAGE_SIZE, PAGE_SIZE),
      enabled: shouldLoad,
    })),
  });
  const photoAt = (index: number): Photo | null | undefined =>
    pages[Math.floor(index / PAGE_SIZE) - start]?.data?.photos[index % PAGE_SIZE];
  return { photoAt, failed: pages.find(({ data, error }) => error && data === undefined) };
}
