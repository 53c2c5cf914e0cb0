import { ImageOff } from 'lucide-react';
import { useState, type CSSProperties } from 'react';
import { contentAddress } from '../../api/files';
import type { Place } from '../../places/place';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';

/** Two overlaid images with a slider that moves the split. */
export function PictureComparison({ file, older, newer }: { file: Place; older: number; newer: number }) {
  const [share, setShare] = useState(50);
  const [isBroken, setBroken] = useState(false);
  if (isBroken) return <Empty icon={<ImageOff />} title={t('This browser cannot show these images')} />;
  const picture = (version: number, alt: string) => (
    <img src={contentAddress(file, false, version)} alt={alt} onError={() => setBroken(true)} />
  );
  return (
    <div className="compare-pictures" style={{ '--share': `${share}%` } as CSSProperties}>
      {picture(newer, t('After'))}
      {picture(older, t('Before'))}
      <input
        type="range"
        min={0}
        max={100}
        step={0.5}
        value={share}
        onChange={(event) => setShare(Number(event.target.value))}
        aria-label={t('Before and after slider')}
      />
    </div>
  );
}
