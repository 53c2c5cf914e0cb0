import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { fetchBytes } from '../../../api/text';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { decode } from './encoding';

export function textKey({ link, ns, path }: Place, version: number) {
  return ['text', link, ns, path, version] as const;
}

/** A file's text; `null` if it is binary. Keeps the previous version while a newer one loads. */
export function useText(place: Place, { version }: Entry, isWanted: boolean) {
  return useQuery({
    queryKey: textKey(place, version),
    queryFn: async ({ signal }) => decode(await fetchBytes(place, version, signal)) ?? null,
    enabled: isWanted,
    // A version never changes.
    staleTime: Infinity,
    placeholderData: keepPreviousData,
  });
}
