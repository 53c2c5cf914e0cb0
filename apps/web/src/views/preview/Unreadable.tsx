import { useQuery } from '@tanstack/react-query';
import type { ReactNode } from 'react';
import { contentAddress } from '../../api/files';
import type { Place } from '../../places/place';
import { checkContent } from '../../state/downloads';
import { keys } from '../../state/keys';
import { Failed, Loading } from '../../ui/States';

interface Props {
  place: Place;
  onRetry: () => void;
  /** Shown if the server does send the file, so that its format is at fault. */
  children: ReactNode;
}

/** Finds out why a file failed to show. Images and players do not tell a refusal from an unknown format. */
export function Unreadable({ place, onRetry, children }: Props) {
  const address = contentAddress(place, false);
  const { error, isPending } = useQuery({
    queryKey: keys.refusal(address),
    queryFn: () => checkContent(address).then(() => null),
    retry: false,
    staleTime: Infinity,
    gcTime: 0,
  });
  if (isPending) return <Loading />;
  return error ? <Failed error={error} onRetry={onRetry} /> : children;
}
