import type { Entry } from '../../api/schema';
import { childOf, type Place } from '../../places/place';
import { formatSize, formatTime } from '../../text/text';
import { Name } from '../../ui/Name';
import { Thumbnail } from './Thumbnail';

/** An entry as a tile with its thumbnail and name. */
export function Tile({ folder, entry }: { folder: Place; entry: Entry }) {
  const { name, kind, size, modified } = entry;
  return (
    <>
      <span className="tile-picture">
        <Thumbnail place={childOf(folder, name)} entry={entry} isLarge />
      </span>
      <span className="tile-text">
        <Name>{name}</Name>
        <span className="soft">{kind === 'file' ? formatSize(size) : formatTime(modified)}</span>
      </span>
    </>
  );
}
