import { useMemo } from 'react';
import type { Folder } from '../../state/folder';
import { isSystemFile } from '../../state/names';
import { formatSize } from '../../text/text';
import { counted, t } from '../../words/words';

/** Folders up to this size load too quickly for a progress count. */
const PROGRESS_THRESHOLD = 3000;

/** A one-line summary of a folder's rows. */
export function Summary({ folder }: { folder: Folder | undefined }) {
  const text = useMemo(() => folder && describe(folder), [folder]);
  return (
    <p className="summary soft">
      <span>{text}</span>
    </p>
  );
}

function describe({ entries, count, isComplete, isCut }: Folder): string {
  if (isCut) return t('{part} of {all}', { part: entries.length, all: counted(count, 'item') });
  if (!isComplete) {
    if (count <= PROGRESS_THRESHOLD) return '';
    return t('Loading: {part} of {all}', { part: entries.length, all: counted(count, 'item') });
  }
  const folderCount = entries.filter(({ kind }) => kind === 'dir').length;
  const files = entries.filter((entry) => entry.kind !== 'dir' && !isSystemFile(entry));
  const parts = folderCount > 0 ? [counted(folderCount, 'folder')] : [];
  if (files.length > 0)
    parts.push(counted(files.length, 'file'), formatSize(files.reduce((sum, { size }) => sum + size, 0)));
  return parts.join(' · ');
}
