import { useInfiniteQuery, useQuery } from '@tanstack/react-query';
import { useEffect, useMemo } from 'react';
import { fetchTrash } from '../../api/files';
import { toProblem } from '../../api/problem';
import { fetchShared } from '../../api/sharing';
import { useWatch } from '../../live/useWatch';
import type { Place } from '../../places/place';
import { rightsOf } from '../../places/rights';
import { keys } from '../../state/keys';
import { TaskLimiter } from '../../state/limiter';
import { mergeTrash, type Part, type Source } from './merge';

/** Leaves some of the browser's connections to other requests. */
const limiter = new TaskLimiter(4);

/** A drive's trash. The user's own includes the received folders that are not among their files. */
export function useTrash(tree: Place) {
  const isHome = tree.ns === undefined;
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, enabled: isHome });
  const sources = (isHome ? (shared.data ?? []) : [])
    .filter(({ places, role }) => places.length === 0 && rightsOf(role).canChange)
    .map(({ ns, name, role }) => ({ tree: { ns, path: '/' }, name, canPurge: rightsOf(role).canShare }));
  // Two queries, so that the user's own rows do not wait for hundreds of folders.
  const own = usePages([{ tree }]);
  const received = usePages(sources);
  const { refetch } = own;
  const seq = useWatch(tree)?.seq;
  useEffect(() => {
    if (seq !== undefined) void refetch();
  }, [seq, refetch]);
  const rows = useMemo(
    () => mergeTrash([own.data, received.data].flatMap((data) => data?.pages.flat() ?? [])),
    [own.data, received.data],
  );
  const both = [own, received];
  return {
    rows,
    keptMs: own.data?.pages[0]?.[0]?.kept_ms,
    isLoading: shared.isLoading || both.some(({ isPending }) => isPending),
    error:
      both.find(({ data }) => data === undefined)?.error ?? (isHome && !shared.data ? shared.error : null),
    hasMore: both.some(({ hasNextPage }) => hasNextPage),
    isLoadingMore: both.some(({ isFetchingNextPage }) => isFetchingNextPage),
    loadMore: () => Promise.all(both.map(({ fetchNextPage }) => fetchNextPage())),
    refetch: () => Promise.all([...both, ...(isHome ? [shared] : [])].map((query) => query.refetch())),
  };
}

/** Each page continues all the sources that have more. */
function usePages(sources: readonly Source[]) {
  return useInfiniteQuery({
    queryKey: [...keys.allTrash, sources],
    initialPageParam: sources.map((source): { source: Source; before?: number | undefined } => ({ source })),
    queryFn: async ({ pageParam, signal }) => {
      const parts = pageParam.map(({ source, before }) =>
        limiter.take(() => fetchPart(source, before), signal),
      );
      return (await Promise.all(parts)).flat();
    },
    getNextPageParam: (parts) => {
      const unfinished = parts.filter(({ more }) => more);
      if (unfinished.length === 0) return undefined;
      return unfinished.map(({ source, removed }) => ({ source, before: removed.at(-1)?.removed }));
    },
  });
}

async function fetchPart(source: Source, before: number | undefined): Promise<Part[]> {
  try {
    return [{ ...(await fetchTrash(source.tree, before)), source }];
  } catch (error) {
    const isWithdrawn = source.name !== undefined && ['denied', 'not_found'].includes(toProblem(error).code);
    if (isWithdrawn) return [];
    throw error;
  }
}
