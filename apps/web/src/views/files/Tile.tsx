import type { Entry } from '../../api/schema';
import { childOf, type Place } from '../../places/place';
import { formatTime } from '../../text/text';
import { Name } from '../../ui/Name';
import { KeptBadge } from '../kept/KeptBadge';
import { LockBadge } from './LockBadge';
import { Thumbnail } from './Thumbnail';

/** An entry as a tile with its thumbnail and name. */
export function Tile({ folder, entry }: { folder: Place; entry: Entry }) {
  const { name, kind, modified } = entry;
  return (
    <>
      <span className="tile-picture">
        <Thumbnail place={childOf(folder, name)} entry={entry} isLarge />
      </span>
      <span className="tile-text">
        <Name>{name}</Name>
        {kind !== 'dir' && <span className="soft">{formatTime(modified)}</span>}
        <LockBadge folder={folder} entry={entry} />
        <KeptBadge id={entry.id} />
      </span>
    </>
  );
}
