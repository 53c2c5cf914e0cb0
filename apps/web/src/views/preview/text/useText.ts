import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { fetchBytes } from '../../../api/text';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { keys } from '../../../state/keys';
import { decode } from './encoding';

/** A file's text; `null` if it is binary. Keeps the previous version while a newer one loads. */
export function useText(place: Place, { version }: Entry, isWanted: boolean) {
  return useQuery({
    queryKey: keys.text(place, version),
    queryFn: async ({ signal }) => decode(await fetchBytes(place, version, signal)) ?? null,
    enabled: isWanted,
    // A version never changes.
    staleTime: Infinity,
    placeholderData: keepPreviousData,
  });
}
