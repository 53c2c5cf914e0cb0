import { contentAddress } from '../../api/files';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { isSavingData } from '../../state/device';
import { EntryIcon } from '../../ui/Icons';
import { VideoView } from './video/VideoView';
import './media.css';

interface Props {
  place: Place;
  entry: Entry;
  isVideo: boolean;
  onUnreadable: (reason?: string) => void;
}

/** Plays video and audio with the browser's native player. */
export function MediaView({ place, entry, isVideo, onUnreadable }: Props) {
  if (isVideo) return <VideoView place={place} entry={entry} onUnreadable={onUnreadable} />;
  // Through a link, loading counts as a download, so it waits for the play button.
  const preload = place.link === undefined && !isSavingData() ? undefined : 'none';
  const source = { preload, src: contentAddress(place, false), controls: true, 'aria-label': entry.name };
  return (
    <div className="media-audio">
      <EntryIcon {...entry} />
      <audio {...source} onError={() => onUnreadable()} />
    </div>
  );
}
