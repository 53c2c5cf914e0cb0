import type { ReactNode } from 'react';
import type { Place } from '../../places/place';
import { useDetails, type Folder } from '../../state/folder';
import { formatSize } from '../../text/text';
import { counted, t } from '../../words/words';

/** Folders up to this size load too quickly for a progress count. */
const PROGRESS_THRESHOLD = 3000;

/** A one-line summary of a folder. */
export function Summary({
  place,
  folder,
  note,
}: {
  place: Place;
  folder: Folder | undefined;
  note: ReactNode;
}) {
  const { data } = useDetails(place);
  const parts: string[] = [];
  if (folder && !folder.isComplete && folder.count > PROGRESS_THRESHOLD) {
    parts.push(
      t('Loading: {part} of {all}', { part: folder.entries.length, all: counted(folder.count, 'item') }),
    );
  } else if (data) {
    const { dirs = 0, files = 0, bytes = 0 } = data;
    if (dirs > 0) parts.push(counted(dirs, 'folder'));
    if (files > 0) parts.push(counted(files, 'file'), formatSize(bytes));
  }
  return (
    <p className="summary soft">
      <span>{parts.join(' · ')}</span>
      {note}
    </p>
  );
}
