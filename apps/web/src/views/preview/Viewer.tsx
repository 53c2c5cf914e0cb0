import { lazy, Suspense, useState } from 'react';
import { contentAddress } from '../../api/files';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { Loading } from '../../ui/States';
import { t } from '../../words/words';
import { viewerOf } from './kind';
import { MediaView } from './MediaView';
import { PictureView } from './picture/PictureView';
import { PlainFile } from './PlainFile';
import { Unreadable } from './Unreadable';

// The document and text viewers load on first use.
const PdfView = lazy(() => import('./pdf/PdfView'));
const OfficeView = lazy(() => import('./pdf/OfficeView'));
const TextView = lazy(() => import('./text/TextView'));

interface Props {
  place: Place;
  entry: Entry;
  canChange: boolean;
}

/** Picks a viewer by file kind. Falls back to the name if the browser cannot render the file. */
export function Viewer({ place, entry, canChange }: Props) {
  const [note, setNote] = useState<string>();
  const viewer = viewerOf(entry);
  const explain = (reason = t('Your browser cannot show this kind of file.')) => setNote(reason);
  const onUnreadable = () => explain();
  if (note !== undefined) {
    return (
      <Unreadable place={place} onRetry={() => setNote(undefined)}>
        <PlainFile place={place} entry={entry} note={note} />
      </Unreadable>
    );
  }
  switch (viewer) {
    case 'picture':
      return <PictureView place={place} entry={entry} onUnreadable={onUnreadable} />;
    case 'video':
    case 'audio':
      return <MediaView place={place} entry={entry} isVideo={viewer === 'video'} onUnreadable={explain} />;
    case 'markdown':
    case 'table':
    case 'text':
      return (
        <Suspense fallback={<Loading />}>
          <TextView place={place} entry={entry} viewer={viewer} canChange={canChange} />
        </Suspense>
      );
    case 'pdf':
      return (
        <Suspense fallback={<Loading />}>
          <PdfView
            name={entry.name}
            address={contentAddress(place, false, entry.version)}
            onUnreadable={onUnreadable}
          />
        </Suspense>
      );
    case 'office':
      return (
        <Suspense fallback={<Loading />}>
          <OfficeView place={place} entry={entry} onUnreadable={onUnreadable} />
        </Suspense>
      );
    case 'other':
      return <PlainFile place={place} entry={entry} />;
  }
}
