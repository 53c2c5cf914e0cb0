import { keepPreviousData, useInfiniteQuery, type QueryKey } from '@tanstack/react-query';

/** A list that the server searches and sends in pages. The last result stays until the next one arrives. */
export function usePages<Page extends { next: string | null }>(
  queryKey: QueryKey,
  fetchPage: (after: string | undefined) => Promise<Page>,
) {
  return useInfiniteQuery({
    queryKey,
    queryFn: ({ pageParam }) => fetchPage(pageParam),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: ({ next }) => next ?? undefined,
    placeholderData: keepPreviousData,
  });
}
