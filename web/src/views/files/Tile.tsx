import { useState } from 'react';
import { contentAddress } from '../../api/files';
import type { Entry } from '../../api/types';
import { below, type Place } from '../../places/place';
import { formatSize, formatTime } from '../../text/text';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';

/** Larger images are not loaded as thumbnails. */
const PICTURE_SIZE_MAX = 4_000_000;
const PICTURES = /^image\/(jpeg|png|gif|webp|avif)$/;

/** An entry as a tile with its preview and name. */
export function Tile({ folder, entry }: { folder: Place; entry: Entry }) {
  const { name, kind, size, modified, version } = entry;
  const [isBroken, setBroken] = useState(false);
  const isPicture = PICTURES.test(entry.media_type) && size > 0 && size <= PICTURE_SIZE_MAX && !isBroken;
  return (
    <>
      <span className="tile-picture">
        {isPicture ? (
          <img
            src={contentAddress(below(folder, name), false, version)}
            alt=""
            loading="lazy"
            decoding="async"
            draggable={false}
            onError={() => setBroken(true)}
          />
        ) : (
          <EntryIcon {...entry} />
        )}
      </span>
      <span className="tile-text">
        <Name>{name}</Name>
        <span className="soft">{kind === 'file' ? formatSize(size) : formatTime(modified)}</span>
      </span>
    </>
  );
}
