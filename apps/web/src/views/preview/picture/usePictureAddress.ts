import { useEffect, useEffectEvent, useMemo, useState } from 'react';
import { fetchBytes } from '../../../api/text';
import { pictureAddress } from '../../../api/thumbnails';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { recentImage } from '../../../state/recent-images';

/**
 * An image's URL. The server sends SVG as opaque bytes so that it can never run as a page; the real media
 * type is set here, where it is only used as an image.
 */
export function usePictureAddress(place: Place, entry: Entry, onFail: () => void): string | undefined {
  const isSvg = entry.media_type === 'image/svg+xml';
  const { link, ns, path } = place;
  const { version, etag } = entry;
  const address = pictureAddress(place, entry);
  const preloaded = useMemo(() => (isSvg ? undefined : recentImage(address + etag)), [isSvg, address, etag]);
  const [blobUrl, setBlobUrl] = useState<string>();
  const fail = useEffectEvent(onFail);
  useEffect(() => {
    if (!isSvg && preloaded === undefined) return undefined;
    const stop = new AbortController();
    let url: string | undefined;
    const file = { path, ...(link !== undefined && { link }), ...(ns !== undefined && { ns }) };
    const load = async () =>
      preloaded ?? new Blob([await fetchBytes(file, version, stop.signal)], { type: 'image/svg+xml' });
    load().then(
      (image) => {
        if (stop.signal.aborted) return;
        url = URL.createObjectURL(image);
        setBlobUrl(url);
      },
      () => {
        if (!stop.signal.aborted) fail();
      },
    );
    return () => {
      stop.abort();
      if (url !== undefined) URL.revokeObjectURL(url);
    };
  }, [isSvg, preloaded, link, ns, path, version]);
  return isSvg || preloaded !== undefined ? blobUrl : address;
}
