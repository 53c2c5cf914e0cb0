import { ZoomIn, ZoomOut } from 'lucide-react';
import { useState, type CSSProperties } from 'react';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { IconButton } from '../../../ui/Button';
import { Loading } from '../../../ui/States';
import { t } from '../../../words/words';
import { Tools } from '../Tools';
import { useKeys } from '../useKeys';
import { usePictureAddress } from './usePictureAddress';
import { useZoom } from './useZoom';
import './picture.css';

interface Props {
  place: Place;
  entry: Entry;
  /** Called when the browser cannot decode the image. */
  onUnreadable: () => void;
}

/** A zoomable image, initially scaled to fit. */
export function PictureView({ place, entry, onUnreadable }: Props) {
  const address = usePictureAddress(place, entry, onUnreadable);
  const [ratio, setRatio] = useState<number>();
  const { viewport, picture, zoom, isDragging, enlarge, reduce, fit, handlers } = useZoom();
  useKeys({ '+': enlarge, '=': enlarge, '-': reduce, '0': fit });
  const style: CSSProperties & { '--ratio'?: number | undefined } = {
    transform: `translate(${zoom.x}px, ${zoom.y}px) scale(${zoom.scale})`,
    '--ratio': ratio,
  };
  return (
    <div
      ref={viewport}
      className="picture"
      data-moves={zoom.scale > 1 || undefined}
      data-held={isDragging || undefined}
      {...handlers}
    >
      {ratio === undefined && <Loading />}
      <img
        ref={picture}
        className={entry.media_type === 'image/svg+xml' ? 'picture-drawn' : undefined}
        src={address}
        alt={entry.name}
        draggable={false}
        style={style}
        hidden={ratio === undefined}
        onLoad={({ currentTarget: { naturalWidth, naturalHeight } }) =>
          setRatio(naturalWidth / (naturalHeight || 1) || 1)
        }
        onError={onUnreadable}
      />
      <Tools>
        <IconButton label={t('Zoom out')} className="preview-wide" onClick={reduce}>
          <ZoomOut />
        </IconButton>
        <IconButton label={t('Zoom in')} className="preview-wide" onClick={enlarge}>
          <ZoomIn />
        </IconButton>
      </Tools>
    </div>
  );
}
