/** The sizes of folders. Listings lack them, so they are fetched for the rows that are shown. */
import { useQuery, type QueryClient } from '@tanstack/react-query';
import { useMemo } from 'react';
import { fetchSizes, isFolder, LOOKUP_COUNT_MAX } from '../api/files';
import type { Entry } from '../api/schema';
import type { Place } from '../places/place';

/** With more subfolders, sorting by size leaves them in the order of their names. */
const SORTED_COUNT_MAX = 2000;
/** Rows that scroll past within this time cost no request. */
const GATHER_MS = 100;

interface Wanted {
  name: string;
  signal: AbortSignal;
  resolve: (size: number | null) => void;
  reject: (error: unknown) => void;
}

const gathered = new Map<string, Wanted[]>();

const keyOf = ({ link, ns, path }: Place) => ['sizes', link, ns, path];

export function useFolderSize(folder: Place, name: string): number | undefined {
  const { data } = useQuery({
    queryKey: [...keyOf(folder), name],
    queryFn: ({ signal }) => requestSize(folder, name, signal),
    staleTime: 30_000,
    gcTime: 30_000,
  });
  return data ?? undefined;
}

/** The entries with the sizes of their folders filled in, for sorting. */
export function useSizedEntries(folder: Place, entries: readonly Entry[] | undefined, isWanted: boolean) {
  const names = useMemo(() => {
    const folders = isWanted ? (entries ?? []).filter(isFolder) : [];
    return folders.length <= SORTED_COUNT_MAX ? folders.map(({ name }) => name) : [];
  }, [entries, isWanted]);
  const { data: sizes } = useQuery({
    queryKey: [...keyOf(folder), names],
    queryFn: async ({ signal }) => {
      const found = await Promise.all(names.map((name) => requestSize(folder, name, signal)));
      return new Map(names.map((name, index) => [name, found[index] ?? 0]));
    },
    placeholderData: (previous) => previous,
    enabled: names.length > 0,
  });
  return useMemo(() => {
    if (names.length === 0 || sizes === undefined) return entries;
    return entries?.map((entry) =>
      isFolder(entry) ? { ...entry, size: sizes.get(entry.name) ?? 0 } : entry,
    );
  }, [entries, names, sizes]);
}

/** Refetches the sizes that are shown. Nothing waits for them. */
export function refreshSizes(client: QueryClient) {
  void client.invalidateQueries({ queryKey: ['sizes'] });
}

function requestSize(folder: Place, name: string, signal: AbortSignal): Promise<number | null> {
  const key = JSON.stringify(keyOf(folder));
  const batch = gathered.get(key) ?? [];
  if (batch.length === 0) {
    gathered.set(key, batch);
    setTimeout(() => {
      gathered.delete(key);
      void answer(folder, batch);
    }, GATHER_MS);
  }
  return new Promise((resolve, reject) => batch.push({ name, signal, resolve, reject }));
}

async function answer(folder: Place, batch: readonly Wanted[]) {
  const wanted = batch.filter(({ signal }) => !signal.aborted);
  while (wanted.length > 0) {
    const part = wanted.splice(0, LOOKUP_COUNT_MAX);
    try {
      const sizes = await fetchSizes(
        folder,
        part.map(({ name }) => name),
      );
      for (const [index, { resolve }] of part.entries()) resolve(sizes[index] ?? null);
    } catch (error) {
      for (const { reject } of part) reject(error);
    }
  }
}
