import { lazy, Suspense, useState } from 'react';
import type { Entry } from '../../api/types';
import type { Place } from '../../places/place';
import { Loading } from '../../ui/States';
import { t } from '../../words/words';
import { lookOf } from './kind';
import { MediaView } from './MediaView';
import { PictureView } from './picture/PictureView';
import { PlainFile } from './PlainFile';

// The document and text viewers load on first use.
const PdfView = lazy(() => import('./pdf/PdfView'));
const TextView = lazy(() => import('./text/TextView'));

interface Props {
  place: Place;
  entry: Entry;
  canChange: boolean;
}

/** Picks a viewer by file kind. Falls back to the name if the browser cannot render the file. */
export function Shown({ place, entry, canChange }: Props) {
  const [isStrange, setStrange] = useState(false);
  const look = lookOf(entry);
  const onStrange = () => setStrange(true);
  if (isStrange) {
    return <PlainFile place={place} entry={entry} note={t('Your browser cannot show this kind of file.')} />;
  }
  switch (look) {
    case 'picture':
      return <PictureView place={place} entry={entry} onStrange={onStrange} />;
    case 'video':
    case 'audio':
      return <MediaView place={place} entry={entry} isVideo={look === 'video'} onStrange={onStrange} />;
    case 'markdown':
    case 'table':
    case 'text':
      return (
        <Suspense fallback={<Loading />}>
          <TextView place={place} entry={entry} look={look} canChange={canChange} />
        </Suspense>
      );
    case 'pdf':
      return (
        <Suspense fallback={<Loading />}>
          <PdfView place={place} entry={entry} onStrange={onStrange} />
        </Suspense>
      );
    case 'other':
      return <PlainFile place={place} entry={entry} />;
  }
}
