import { useEffect, useEffectEvent, useState } from 'react';
import { fetchBytes } from '../../../api/text';
import { pictureAddress } from '../../../api/thumbnails';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';

/**
 * An image's URL. The server sends SVG as opaque bytes so that it can never run as a page; the real media
 * type is set here, where it is only used as an image.
 */
export function usePictureAddress(place: Place, entry: Entry, onFail: () => void): string | undefined {
  const isSvg = entry.media_type === 'image/svg+xml';
  const { link, ns, path } = place;
  const { version } = entry;
  const [svgUrl, setSvgUrl] = useState<string>();
  const fail = useEffectEvent(onFail);
  useEffect(() => {
    if (!isSvg) return undefined;
    const stop = new AbortController();
    let address: string | undefined;
    const file = { path, ...(link !== undefined && { link }), ...(ns !== undefined && { ns }) };
    fetchBytes(file, version, stop.signal).then(
      (bytes) => {
        address = URL.createObjectURL(new Blob([bytes], { type: 'image/svg+xml' }));
        setSvgUrl(address);
      },
      () => {
        if (!stop.signal.aborted) fail();
      },
    );
    return () => {
      stop.abort();
      if (address !== undefined) URL.revokeObjectURL(address);
    };
  }, [isSvg, link, ns, path, version]);
  return isSvg ? svgUrl : pictureAddress(place, entry);
}
