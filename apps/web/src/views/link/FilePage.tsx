import { Download } from 'lucide-react';
import { lazy, Suspense, useState } from 'react';
import { contentAddress } from '../../api/files';
import type { Entry, Opened } from '../../api/schema';
import type { Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { downloadFile } from '../../state/downloads';
import { useDetails } from '../../state/folder';
import { useSessionQuery } from '../../state/session';
import { formatSize } from '../../text/text';
import { Brand } from '../../ui/Brand';
import { Button } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Loading } from '../../ui/States';
import { t } from '../../words/words';
import { Thumbnail } from '../files/Thumbnail';
import { viewerOf } from '../preview/kind';
import { MediaView } from '../preview/MediaView';
import { Unreadable } from '../preview/Unreadable';
import { LinkNotes, senderOf } from './LinkNotes';

const Viewer = lazy(async () => ({ default: (await import('../preview/Viewer')).Viewer }));

/** The page of a link to a single file. */
export function FilePage({ place, target }: { place: Place; target: Opened }) {
  const details = useDetails(place);
  const session = useSessionQuery().data;
  return (
    <main className="gate">
      <div className="gate-form link-file">
        {details.data ? (
          <FileFace
            place={place}
            entry={{ ...details.data, name: target.name }}
            isLimited={target.downloads_left !== null}
          />
        ) : (
          <EntryIcon kind={target.kind} name={target.name} />
        )}
        <h1>
          <Name>{target.name}</Name>
        </h1>
        <p className="soft">
          {t('{who} shared this with you', { who: senderOf(target) })}
          {details.data && ` · ${formatSize(details.data.size)}`}
        </p>
        <LinkNotes target={target} />
        <div className="link-file-buttons">
          <Button
            variant="main"
            disabled={target.downloads_left === 0}
            onClick={() => downloadFile(place, target.name)}
          >
            <Download aria-hidden />
            {t('Download')}
          </Button>
          {/* Another tab could not explain that the link is used up. */}
          {target.downloads_left === null && (
            <a
              className="button button-plain"
              href={contentAddress(place, false)}
              target="_blank"
              rel="noopener"
            >
              {t('Open in browser')}
            </a>
          )}
        </div>
      </div>
      <footer className="gate-foot link-foot">
        <Brand />
        {session && <ViewLink to={{ view: 'shared' }}>{t('Shared with me')}</ViewLink>}
      </footer>
    </main>
  );
}

/** A player or the file itself. Showing a file counts as a download, so a limited link shows a thumbnail. */
function FileFace({ place, entry, isLimited }: { place: Place; entry: Entry; isLimited: boolean }) {
  const [note, setNote] = useState<string>();
  const viewer = viewerOf(entry);
  if (viewer !== 'video' && viewer !== 'audio') {
    if (isLimited || viewer === 'other') return <Thumbnail place={place} entry={entry} isLarge />;
    return (
      <div className="link-stage">
        <Suspense fallback={<Loading />}>
          <Viewer place={place} entry={entry} canChange={false} />
        </Suspense>
      </div>
    );
  }
  if (note !== undefined) {
    return (
      <Unreadable place={place} onRetry={() => setNote(undefined)}>
        <p role="alert">{note}</p>
      </Unreadable>
    );
  }
  return (
    <MediaView
      place={place}
      entry={entry}
      isVideo={viewer === 'video'}
      onUnreadable={(reason = t('Your browser cannot show this kind of file.')) => setNote(reason)}
    />
  );
}
