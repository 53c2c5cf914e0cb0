import { Play } from 'lucide-react';
import { memo, useDeferredValue } from 'react';
import { thumbHashToAverageRGBA } from 'thumbhash';
import { fileTypeOf } from '../../api/file-types';
import type { Photo } from '../../api/schema';
import { thumbnailAddress } from '../../api/thumbnails';
import type { Cell } from '../../photos/layout';
import type { Place } from '../../places/place';
import { ViewLink } from '../../places/router';
import { EntryIcon } from '../../ui/Icons';
import { useImageInView } from '../files/Thumbnail';

interface Props extends Cell {
  side: number;
  folder: Place;
  photo: Photo | null | undefined;
  onOpen: (position: number) => void;
}

/** A cell of the timeline. It is blank until its picture is known. */
export const PhotoTile = memo(function PhotoTile(props: Props) {
  const { index, left, top, side, folder, onOpen } = props;
  // A page arrives for the whole screen at once, which would be one long task.
  const photo = useDeferredValue(props.photo, null);
  const style = { transform: `translate(${left}px, ${top}px)`, width: side, height: side };
  if (!photo) return <span className="photo" style={style} />;
  const address = thumbnailAddress({ ...folder, path: photo.path }, photo.entry, 256);
  return (
    <ViewLink
      className="photo"
      style={{ ...style, backgroundColor: colourOf(photo) }}
      to={{ view: 'photos', folder, shown: photo.path }}
      aria-label={photo.entry.name}
      draggable={false}
      onClick={() => onOpen(index)}
    >
      <Picture key={address} address={address} photo={photo} />
    </ViewLink>
  );
});

function Picture({ address, photo: { entry } }: { address: string; photo: Photo }) {
  const { frame, loaded, isFailed, fail } = useImageInView(address, undefined);
  return (
    <span ref={frame}>
      {isFailed ? (
        <EntryIcon {...entry} />
      ) : (
        loaded && <img src={loaded} alt="" draggable={false} onError={fail} />
      )}
      {fileTypeOf(entry.name)?.format === 'video' && <Play className="photo-video" aria-hidden />}
    </span>
  );
}

/** The average colour. Decoding the blurred picture for a whole screen would stall a phone. */
function colourOf({ entry: { picture } }: Photo): string | undefined {
  if (picture === undefined) return undefined;
  const { r, g, b } = thumbHashToAverageRGBA(
    Uint8Array.from(atob(picture.thumbhash), (byte) => byte.charCodeAt(0)),
  );
  return `rgb(${r * 255} ${g * 255} ${b * 255})`;
}
