import { contentAddress } from '../../api/files';
import { thumbnailAddress } from '../../api/thumbnails';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { isSavingData } from '../../state/device';
import { EntryIcon } from '../../ui/Icons';
import './media.css';

interface Props {
  place: Place;
  entry: Entry;
  isVideo: boolean;
  onUnreadable: () => void;
}

/** Plays video and audio with the browser's native player. */
export function MediaView({ place, entry, isVideo, onUnreadable }: Props) {
  // Through a link, loading counts as a download, so it waits for the play button.
  const preload = place.link === undefined && !isSavingData() ? undefined : 'none';
  const source = { preload, src: contentAddress(place, false), controls: true, 'aria-label': entry.name };
  // Through a link, a large poster would count as a second download.
  const poster = thumbnailAddress(place, entry, place.link === undefined ? 1024 : 256);
  if (isVideo)
    return <video className="media-video" playsInline poster={poster} {...source} onError={onUnreadable} />;
  return (
    <div className="media-audio">
      <EntryIcon {...entry} />
      <audio {...source} onError={onUnreadable} />
    </div>
  );
}
