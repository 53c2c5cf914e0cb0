import { useQuery } from '@tanstack/react-query';
import { Problem } from '../../../api/problem';
import type { Entry } from '../../../api/schema';
import { fetchImage, previewAddress } from '../../../api/thumbnails';
import type { Place } from '../../../places/place';
import { keys } from '../../../state/keys';
import { Failed, Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import { PlainFile } from '../PlainFile';
import PdfView from './PdfView';

interface Props {
  place: Place;
  entry: Entry;
  onUnreadable: () => void;
}

/** An Office document, which the server converts to a PDF. The viewer cannot tell why that fails, so this asks first. */
export default function OfficeView({ place, entry, onUnreadable }: Props) {
  const address = previewAddress(place, entry);
  const { error, isPending, refetch } = useQuery({
    queryKey: keys.conversion(address),
    queryFn: ({ signal }) => fetchImage(address, signal).then(() => null),
    staleTime: Infinity,
    gcTime: 0,
  });
  if (isPending) return <Loading />;
  if (error instanceof Problem && error.code === 'not_found') {
    const note = t('There is no preview of this file: {why}', { why: error.fields.why ?? error.detail });
    return <PlainFile place={place} entry={entry} note={note} />;
  }
  if (error) return <Failed error={error} onRetry={refetch} />;
  return <PdfView key={address} name={entry.name} address={address} onUnreadable={onUnreadable} />;
}
