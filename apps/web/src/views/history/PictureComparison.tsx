import { ImageOff } from 'lucide-react';
import { useState, type CSSProperties } from 'react';
import { contentAddress } from '../../api/files';
import { Empty } from '../../ui/States';
import { t } from '../../words/words';
import type { Compared } from './Texts';

/** Two overlaid images with a slider that moves the split. */
export function PictureComparison({ older, newer }: { older: Compared; newer: Compared }) {
  const [share, setShare] = useState(50);
  const [isBroken, setBroken] = useState(false);
  if (isBroken) return <Empty icon={<ImageOff />} title={t('This browser cannot show these images')} />;
  const picture = ({ file, version }: Compared, alt: string) => (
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
