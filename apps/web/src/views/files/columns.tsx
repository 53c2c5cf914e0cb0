import type { MouseEvent } from 'react';
import type { Entry } from '../../api/schema';
import { childOf, type Place } from '../../places/place';
import { isPlainClick, ViewLink } from '../../places/router';
import { useFolderSize } from '../../state/sizes';
import { formatFullTime, formatSize, formatTime } from '../../text/text';
import type { Column } from '../../ui/grid/Grid';
import { MoreButton } from '../../ui/Menu';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { KeptBadge } from '../kept/KeptBadge';
import { LockBadge } from './LockBadge';
import { Thumbnail } from './Thumbnail';

/** The columns of a folder. Until the app `isDrawn`, they lack what has yet to be fetched, or is not seen at once. */
export function columnsOf(
  folder: Place,
  isDrawn: boolean,
  isBarred: (entry: Entry) => boolean,
): Column<Entry>[] {
  return [
    {
      key: 'name',
      title: t('Name'),
      isSortable: true,
      cell: (entry) => <NameCell {...{ folder, entry, isDrawn }} />,
    },
    {
      key: 'size',
      title: t('Size'),
      isSortable: true,
      cell: (entry) => <Size {...{ folder, entry, isDrawn }} />,
    },
    {
      key: 'modified',
      title: t('Changed'),
      isSortable: true,
      cell: ({ modified }) => (
        <time title={isDrawn ? formatFullTime(modified) : undefined}>{formatTime(modified)}</time>
      ),
    },
    {
      key: 'more',
      title: t('Actions'),
      isTitleHidden: true,
      cell: (entry) => !isBarred(entry) && <MoreButton />,
    },
  ];
}

interface CellProps {
  folder: Place;
  entry: Entry;
  isDrawn: boolean;
}

function NameCell({ folder, entry, isDrawn }: CellProps) {
  const { name, kind, modified } = entry;
  const place = childOf(folder, name);
  return (
    <span className="entry-name">
      <Thumbnail place={place} entry={entry} />
      <span className="entry-text">
        {kind === 'dir' && (
          <ViewLink
            to={{ view: 'folder', place }}
            draggable={false}
            tabIndex={-1}
            onClick={ignoreModifiedClick}
          >
            <Name>{name}</Name>
          </ViewLink>
        )}
        {kind === 'file' && (
          <ViewLink
            to={{ view: 'preview', place }}
            draggable={false}
            tabIndex={-1}
            onClick={ignoreModifiedClick}
          >
            <Name>{name}</Name>
          </ViewLink>
        )}
        {kind === 'link' && <Name>{name}</Name>}
        <span className="entry-more">
          <Size {...{ folder, entry, isDrawn }} after=" · " />
          {formatTime(modified)}
        </span>
      </span>
      {isDrawn && <LockBadge folder={folder} entry={entry} />}
      <KeptBadge id={entry.id} />
    </span>
  );
}

function Size({ folder, entry, isDrawn, after = '' }: CellProps & { after?: string }) {
  if (entry.closed) return null;
  if (entry.kind === 'dir') return isDrawn && <FolderSize folder={folder} name={entry.name} after={after} />;
  return entry.kind === 'file' && formatSize(entry.size) + after;
}

function FolderSize({ folder, name, after }: { folder: Place; name: string; after: string }) {
  const size = useFolderSize(folder, name);
  return size !== undefined && formatSize(size) + after;
}

/** With a modifier key, a click on the name selects the row. */
function ignoreModifiedClick(event: MouseEvent) {
  if (!isPlainClick(event)) event.preventDefault();
}
