import { useQuery } from '@tanstack/react-query';
import { useEffect, useRef, useState, type SyntheticEvent } from 'react';
import { contentAddress } from '../../../api/files';
import { toProblem } from '../../../api/problem';
import type { Entry } from '../../../api/schema';
import { thumbnailAddress } from '../../../api/thumbnails';
import { canPlay, fetchVideo, playlistAddress } from '../../../api/videos';
import type { Place } from '../../../places/place';
import { isSavingData } from '../../../state/device';
import { keys } from '../../../state/keys';
import { Choice } from '../../../ui/Field';
import { t } from '../../../words/words';
import { sourceOf, type Quality } from './source';
import { useSource } from './useSource';

interface Props {
  place: Place;
  entry: Entry;
  /** With the reason, if the server has given one. */
  onUnreadable: (reason?: string) => void;
}

/** How long the player waits for the server's description, and then for the original's data. */
const PATIENCE = 1500;

/** Plays the original if the browser and the link can, and otherwise the server's conversion. */
export function VideoView({ place, entry, onUnreadable }: Props) {
  const player = useRef<HTMLVideoElement>(null);
  const [quality, setQuality] = useState<Quality>('auto');
  const [fault, setFault] = useState<'broken' | 'blank'>();
  const [hasStalled, setStalled] = useState(false);
  const [isWaiting, setWaiting] = useState(false);
  const isImpatient = useLasting(true);
  if (useLasting(isWaiting) && !hasStalled) setStalled(true);
  const { data, error, isPending } = useQuery({
    queryKey: keys.conversion(playlistAddress(place, entry)),
    queryFn: ({ signal }) => fetchVideo(place, entry, signal),
    networkMode: 'always',
    retry: false,
    staleTime: Infinity,
  });
  const isKnown = data === undefined || canPlay(data);
  const isPlayable = isKnown && fault === undefined;
  const source = sourceOf({
    quality,
    isConvertible: isPending ? undefined : data !== undefined,
    isPlayable,
    isLinkScarce: hasStalled || isSavingData(),
    bitRate: (8000 * entry.size) / (data?.duration_ms ?? Infinity),
    isImpatient,
  });
  const isStream = source === 'converted';
  const address = isStream
    ? playlistAddress(place, entry, typeof quality === 'number' ? quality : undefined)
    : contentAddress(place, false);
  useSource(player, source === 'none' ? undefined : { address, isStream }, (failure) =>
    onUnreadable(reasonOf(failure)),
  );
  const isHopeless = error !== null && fault === 'broken';
  useEffect(() => {
    if (isHopeless) onUnreadable(reasonOf(error));
  }, [isHopeless, error, onUnreadable]);

  const onWaiting = ({ currentTarget: video }: SyntheticEvent<HTMLVideoElement>) => {
    if (!isStream && !video.seeking && video.played.length > 0) setStalled(true);
    setWaiting(!isStream);
  };
  const choices: [string, string][] = [
    ['auto', t('Automatic')],
    ...(isPlayable ? [['original', t('Original')] satisfies [string, string]] : []),
    ...(data?.sides ?? []).toReversed().map((side): [string, string] => [String(side), `${side}p`]),
  ];
  return (
    <div className="video">
      <video
        ref={player}
        className="media-video"
        aria-label={entry.name}
        controls
        playsInline
        // Through a link, loading counts as a download, so it waits for the play button.
        preload={place.link === undefined && !isSavingData() ? undefined : 'none'}
        // A large poster would count as another, or take a slow link from the first segment.
        poster={thumbnailAddress(
          place,
          entry,
          place.link === undefined && source === 'original' ? 1024 : 256,
        )}
        onWaiting={onWaiting}
        onPlaying={() => setWaiting(false)}
        onPause={() => setWaiting(false)}
        onLoadedMetadata={({ currentTarget }) =>
          !isStream && currentTarget.videoWidth === 0 && setFault('blank')
        }
        onError={() => (isStream ? onUnreadable() : setFault('broken'))}
      />
      {error !== null && fault === 'blank' && <p role="status">{reasonOf(error)}</p>}
      {data !== undefined && choices.length > 2 && (
        <Choice
          label={t('Quality')}
          value={String(quality)}
          choices={choices}
          onChoose={(choice) =>
            setQuality(choice === 'auto' || choice === 'original' ? choice : Number(choice))
          }
        />
      )}
    </div>
  );
}

/** Whether something has been so for as long as the player's patience lasts. */
function useLasting(isSo: boolean): boolean {
  const [hasLasted, setLasted] = useState(false);
  useEffect(() => {
    if (!isSo) return;
    const timer = setTimeout(() => setLasted(true), PATIENCE);
    return () => clearTimeout(timer);
  }, [isSo]);
  return hasLasted;
}

function reasonOf(error: unknown): string {
  const { code, detail, message } = toProblem(error);
  return code === 'not_found' ? t('This video cannot be shown here: {reason}.', { reason: detail }) : message;
}
