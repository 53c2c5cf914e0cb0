import { ArrowRight } from 'lucide-react';
import { useState } from 'react';
import type { FileVersion } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { Dialog } from '../../ui/Dialog';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { formatDayAndClock } from './moment';
import { PictureComparison } from './PictureComparison';
import { Switch } from './Switch';
import { Texts } from './Texts';
import { useName } from './useName';
import './compare.css';

interface Props {
  file: Place;
  mediaType: string;
  version: FileVersion;
  /** Sorted newest first. */
  versions: readonly FileVersion[];
  onClose: () => void;
}

/** Compares a version with the previous or the current one. */
export function CompareDialog({ file, mediaType, version, versions, onClose }: Props) {
  const before = versions[versions.indexOf(version) + 1];
  const current = versions[0] === version ? undefined : versions[0];
  const [other, setOther] = useState<'before' | 'current'>(current ? 'current' : 'before');
  const isPicture = mediaType.startsWith('image/');
  const [isSplit, setSplit] = useState(() => window.innerWidth > 900);
  const [older, newer] = other === 'current' ? [version, current] : [before, version];
  const comparedOf = ({ version, size }: FileVersion) => ({ file, version, size });
  return (
    <Dialog title={<Name>{nameOf(file)}</Name>} onClose={onClose} isWide>
      <div className="compare-bar">
        {before && current && (
          <Switch
            label={t('Compare with')}
            value={other}
            choices={[
              ['before', t('With previous')],
              ['current', t('With current')],
            ]}
            onChoose={setOther}
          />
        )}
        {!isPicture && (
          <Switch
            label={t('Columns')}
            value={isSplit ? 'two' : 'one'}
            choices={[
              ['one', t('One column')],
              ['two', t('Side by side')],
            ]}
            onChoose={(columns) => setSplit(columns === 'two')}
          />
        )}
      </div>
      {older && newer && (
        <>
          <p className="compare-sides">
            <Side version={older} />
            <ArrowRight aria-hidden />
            <Side version={newer} />
          </p>
          {isPicture ? (
            <PictureComparison key={other} older={comparedOf(older)} newer={comparedOf(newer)} />
          ) : (
            <Texts key={other} older={comparedOf(older)} newer={comparedOf(newer)} isSplit={isSplit} />
          )}
        </>
      )}
    </Dialog>
  );
}

function Side({ version: { committed, author } }: { version: FileVersion }) {
  const name = useName(author);
  return (
    <span>
      <strong>{formatDayAndClock(committed)}</strong> <span className="soft">{name}</span>
    </span>
  );
}
