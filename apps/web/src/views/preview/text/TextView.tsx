import { useQueryClient } from '@tanstack/react-query';
import { FileX } from 'lucide-react';
import { lazy, use, useEffect, useState } from 'react';
import type { Entry } from '../../../api/schema';
import type { Ending } from '../../../collab/closing';
import { isKept } from '../../../kept/items';
import type { Place } from '../../../places/place';
import { refreshFolders } from '../../../state/folder';
import { Button } from '../../../ui/Button';
import { Empty } from '../../../ui/States';
import { t } from '../../../words/words';
import { DiscussionContext } from '../../comments/discussion';
import type { ViewerKind } from '../kind';
import { ConflictNote } from './ConflictNote';
import { isNew, markNew, readDraft, useDraftKey } from './drafts';
import { SIZE_MAX, StoredText } from './StoredText';
import './edit.css';

const LiveText = lazy(() => import('../live/LiveText'));

const NOTES: Record<Ending, string> = {
  unavailable: t(
    'Live editing is unavailable; a proxy may be blocking it. Choose “Edit” to change this file alone.',
  ),
  large: t('This file is too large to edit here. Download it to edit it.'),
  binary: t('This file is not plain text, so it cannot be edited here.'),
  deleted: t('It has been moved, renamed or deleted.'),
  denied: t('You can no longer edit this file. Ask its owner for access.'),
};

interface Props {
  place: Place;
  entry: Entry;
  viewer: ViewerKind;
  canChange: boolean;
}

/** Shows a text file as a live document if that is possible, and otherwise as it is stored. */
export default function TextView(props: Props) {
  const { place, entry, viewer, canChange } = props;
  const client = useQueryClient();
  const draftKey = useDraftKey(place);
  const [staysStored] = useState(() => entry.size > SIZE_MAX || readDraft(draftKey) !== undefined);
  const [isAsked, setAsked] = useState(isNew(place));
  useEffect(() => markNew(undefined), []);
  const [ended, setEnded] = useState<{ ending: Ending; etag: string }>();
  // Another version may be smaller, or be text again.
  const ending = ended?.ending === 'unavailable' || ended?.etag === entry.etag ? ended.ending : undefined;
  // Comments mark passages of the live document.
  const hasComments = use(DiscussionContext)?.file !== undefined;
  const canBeLive =
    !staysStored && ending === undefined && (place.link === undefined || canChange || hasComments);
  const [opened, setOpened] = useState(entry.id);
  // The user may be typing, and must not go on in another file.
  if (
    opened !== entry.id &&
    canChange &&
    !staysStored &&
    ending !== 'unavailable' &&
    (viewer !== 'table' || isAsked)
  ) {
    return (
      <Empty icon={<FileX />} title={t('Another file has replaced this one')}>
        {t('The one that you had open is in the trash, with all saved changes.')}
        <Button onClick={() => setOpened(entry.id)}>{t('Open the new file')}</Button>
      </Empty>
    );
  }
  if (canBeLive && (viewer !== 'table' || isAsked)) {
    const end = (reason: Ending) => {
      setEnded({ ending: reason, etag: entry.etag });
      if (reason !== 'unavailable') void refreshFolders(client);
    };
    const onDone = viewer === 'table' ? () => setAsked(false) : undefined;
    const isMarkdown = viewer === 'markdown';
    return (
      <LiveText
        key={entry.id}
        place={place}
        entry={entry}
        isMarkdown={isMarkdown}
        takesFocus={isAsked}
        onDone={onDone}
        onEnd={end}
        offlineCopy={
          isKept(place) ? (
            <div className="stored-text">
              <StoredText {...props} canChange={false} startsEditing={false} onEdit={undefined} />
            </div>
          ) : undefined
        }
      />
    );
  }
  return (
    <div className="stored-text">
      {ending === 'binary' && canChange && <ConflictNote place={place} entry={entry} />}
      {ending && canChange && (
        <p className="edit-note" role="status">
          {NOTES[ending]}
        </p>
      )}
      <StoredText
        {...props}
        canChange={canChange && (ending ?? 'unavailable') === 'unavailable'}
        startsEditing={isAsked && ending === 'unavailable'}
        onEdit={canBeLive ? () => setAsked(true) : undefined}
      />
    </div>
  );
}
