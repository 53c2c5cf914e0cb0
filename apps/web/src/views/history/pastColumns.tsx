import { contentAddress } from '../../api/files';
import type { Entry } from '../../api/schema';
import { childOf, type Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { formatFullTime, formatSize, formatTime } from '../../text/text';
import type { Column } from '../../ui/grid/Grid';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { SINCE, type Since } from './since';

/** The columns of the point-in-time view. */
export function pastColumns(
  folder: Place,
  time: number,
  sinceOf: (entry: Entry) => Since | undefined,
): Column<Entry>[] {
  const statusOf = (entry: Entry) => SINCE[sinceOf(entry) ?? 'same'];
  return [
    {
      key: 'name',
      title: t('Name'),
      isSortable: true,
      cell: (entry) => (
        <span className="entry-name">
          <EntryIcon {...entry} />
          <span className="entry-text">
            <PastName folder={folder} time={time} entry={entry} since={sinceOf(entry)} />
            <span className="entry-more">
              {statusOf(entry) || (entry.kind === 'file' && formatSize(entry.size))}
            </span>
          </span>
        </span>
      ),
    },
    {
      key: 'since',
      title: t('Since then'),
      cell: (entry) => statusOf(entry) && <span className="past-since">{statusOf(entry)}</span>,
    },
    {
      key: 'size',
      title: t('Size'),
      isSortable: true,
      cell: (entry) => (entry.kind === 'file' ? formatSize(entry.size) : null),
    },
    {
      key: 'modified',
      title: t('Changed'),
      isSortable: true,
      cell: ({ modified }) => <time title={formatFullTime(modified)}>{formatTime(modified)}</time>,
    },
  ];
}

interface PastNameProps {
  folder: Place;
  time: number;
  entry: Entry;
  since: Since | undefined;
}

/** Links to the folder or file as of that time. A file is only found if it still has the same name. */
function PastName({ folder, time, entry: { name, kind, version }, since }: PastNameProps) {
  const place = childOf(folder, name);
  if (kind === 'dir') {
    return (
      <ViewLink to={{ view: 'past', place, time }} draggable={false} tabIndex={-1}>
        <Name>{name}</Name>
      </ViewLink>
    );
  }
  if (kind === 'link' || (since !== 'same' && since !== 'changed')) return <Name>{name}</Name>;
  return (
    <a
      href={contentAddress(place, false, version)}
      target="_blank"
      rel="noopener"
      draggable={false}
      tabIndex={-1}
    >
      <Name>{name}</Name>
    </a>
  );
}
