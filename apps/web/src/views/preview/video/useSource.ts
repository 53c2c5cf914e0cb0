import { useEffect, useEffectEvent, useRef, type RefObject } from 'react';
import { quietly } from '../../../state/act';

export interface Source {
  address: string;
  isStream: boolean;
}

/** Gives a player its source, and continues where it was if that changes. */
export function useSource(
  player: RefObject<HTMLVideoElement | null>,
  source: Source | undefined,
  onFailure: (error: unknown) => void,
) {
  const { address, isStream } = source ?? {};
  const last = useRef({ position: 0, isPlaying: false });
  const fail = useEffectEvent(onFailure);
  useEffect(() => {
    const video = player.current;
    if (video === null || address === undefined) return;
    const { position } = last.current;
    // The play button may have been pressed before there was a source.
    const isPlaying = last.current.isPlaying || !video.paused;
    const resume = () => {
      if (isPlaying) quietly(video.play());
    };
    const ended = new AbortController();
    if (isStream) {
      import('./stream').then(({ stream }) => {
        if (ended.signal.aborted) return;
        const isWanted = isPlaying || !video.paused;
        const waitsForPlay = video.preload === 'none' && !isWanted;
        ended.signal.addEventListener(
          'abort',
          stream(video, address, { position, waitsForPlay, onFailure: fail }),
        );
        if (isWanted) quietly(video.play());
      }, fail);
    } else {
      Object.assign(video, { src: address, currentTime: position });
      resume();
    }
    return () => {
      last.current = { position: video.currentTime, isPlaying: !video.paused };
      ended.abort();
      // This ends the download.
      video.removeAttribute('src');
      video.load();
    };
  }, [player, address, isStream]);
}
