import { contentAddress } from '../../api/files';
import type { Entry } from '../../api/types';
import type { Place } from '../../places/place';
import { EntryIcon } from '../../ui/Icons';
import './media.css';

interface Props {
  place: Place;
  entry: Entry;
  isVideo: boolean;
  onStrange: () => void;
}

/** Plays video and audio with the browser's native player. */
export function MediaView({ place, entry, isVideo, onStrange }: Props) {
  const source = { src: contentAddress(place, false), controls: true, 'aria-label': entry.name };
  if (isVideo) return <video className="media-video" playsInline {...source} onError={onStrange} />;
  return (
    <div className="media-audio">
      <EntryIcon {...entry} />
      <audio {...source} onError={onStrange} />
    </div>
  );
}
