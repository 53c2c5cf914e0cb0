import { useEffect, useMemo, useRef, useState } from 'react';
import { thumbHashToDataURL } from 'thumbhash';
import { contentAddress } from '../../api/files';
import { Problem } from '../../api/problem';
import { fetchImage, hasThumbnail, thumbnailAddress } from '../../api/thumbnails';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { quietly } from '../../state/act';
import { isSavingData } from '../../state/device';
import { TaskLimiter } from '../../state/limiter';
import { keepImage, recentImage } from '../../state/recent-images';
import { EntryIcon } from '../../ui/Icons';
import './thumbnail.css';

/** Browsers open six connections to a server. Slow thumbnail requests must not occupy them all. */
const limiter = new TaskLimiter(4);

/** Pictures that can stand in for their own thumbnail if the server generates none. */
const ORIGINALS = /^image\/(jpeg|png|gif|webp|avif)$/;
const ORIGINAL_SIZE_MAX = 4_000_000;

/** Requests are retried with backoff after a transient error, such as a node restart. */
const ATTEMPT_COUNT = 4;
const RETRY_PAUSE_MS = 3000;

interface Props {
  place: Place;
  entry: Entry;
  /** Fills its container instead of being icon-sized. */
  isLarge?: boolean;
}

/** An entry's thumbnail, or its icon if it has none. */
export function Thumbnail({ place, entry, isLarge = false }: Props) {
  if (!hasThumbnail(entry) || (!isLarge && isSavingData())) return <EntryIcon {...entry} />;
  const address = thumbnailAddress(place, entry, 256);
  // Through a link, the original would count as a download.
  const isOriginalUsable =
    isLarge &&
    !isSavingData() &&
    place.link === undefined &&
    ORIGINALS.test(entry.media_type) &&
    entry.size <= ORIGINAL_SIZE_MAX;
  const original = isOriginalUsable ? contentAddress(place, false, entry.version) : undefined;
  return <Picture key={address} {...{ address, original, entry, isLarge }} />;
}

interface PictureProps {
  address: string;
  original: string | undefined;
  entry: Entry;
  isLarge: boolean;
}

function Picture({ address, original, entry, isLarge }: PictureProps) {
  const { frame, loaded, isFailed, fail } = useImageInView(address, original);
  const hash = entry.picture?.thumbhash;
  const blur = useMemo(
    () => hash && thumbHashToDataURL(Uint8Array.from(atob(hash), (byte) => byte.charCodeAt(0))),
    [hash],
  );
  const source = loaded ?? blur;
  return (
    <span ref={frame} className={isLarge ? 'thumbnail thumbnail-large' : 'thumbnail'}>
      {source && !isFailed ? (
        <img src={source} alt="" draggable={false} onError={fail} />
      ) : (
        <EntryIcon {...entry} />
      )}
    </span>
  );
}

/** Loads an image while `frame` is on the screen, and cancels the request when it leaves. */
export function useImageInView(address: string, original: string | undefined) {
  const frame = useRef<HTMLSpanElement>(null);
  const [loaded, setLoaded] = useState<string>();
  const [isFailed, setFailed] = useState(false);
  useEffect(() => {
    let request: AbortController | undefined;
    let image: string | undefined;
    const load = async (signal: AbortSignal, attempt = 1): Promise<void> => {
      const fetchInTurn = () => limiter.take(() => fetchWithFallback(address, original, signal), signal);
      const result = recentImage(address) ?? (await fetchInTurn().catch((error: unknown) => error));
      if (signal.aborted) return;
      if (result instanceof Problem && result.isTransient && attempt < ATTEMPT_COUNT) {
        const retry = () => (signal.aborted ? undefined : quietly(load(signal, attempt + 1)));
        setTimeout(retry, RETRY_PAUSE_MS * attempt);
        return;
      }
      const blob = result instanceof Blob ? result : undefined;
      if (blob) keepImage(address, blob);
      observer.disconnect();
      image = blob && URL.createObjectURL(blob);
      setLoaded(image);
      setFailed(image === undefined);
    };
    const observer = new IntersectionObserver((changes) => {
      request?.abort();
      request = new AbortController();
      if (changes.at(-1)?.isIntersecting) quietly(load(request.signal));
    });
    if (frame.current) observer.observe(frame.current);
    return () => {
      observer.disconnect();
      request?.abort();
      if (image !== undefined) URL.revokeObjectURL(image);
    };
  }, [address, original]);
  return { frame, loaded, isFailed, fail: () => setFailed(true) };
}

async function fetchWithFallback(
  address: string,
  original: string | undefined,
  signal: AbortSignal,
): Promise<Blob> {
  try {
    return await fetchImage(address, signal);
  } catch (error) {
    if (original === undefined || !(error instanceof Problem && error.code === 'unavailable')) throw error;
    return fetchImage(original, signal);
  }
}
