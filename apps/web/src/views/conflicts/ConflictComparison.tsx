import { ArrowRight } from 'lucide-react';
import { useState } from 'react';
import { fileTypeOf } from '../../api/file-types';
import type { ConflictSide, FileConflict } from '../../api/schema';
import { nameOf } from '../../places/place';
import { Dialog } from '../../ui/Dialog';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { PictureComparison } from '../history/PictureComparison';
import { Texts } from '../history/Texts';
import '../history/compare.css';

interface Props {
  conflict: FileConflict;
  current: ConflictSide;
  onClose: () => void;
}

/** Shows what keeping the device's version would change in the current one. */
export function ConflictComparison({ conflict, current, onClose }: Props) {
  const name = nameOf(conflict);
  const [isSplit] = useState(() => window.innerWidth > 900);
  const comparedOf = ({ ns, path, version, size }: ConflictSide) => ({ file: { ns, path }, version, size });
  const sides = { older: comparedOf(current), newer: comparedOf(conflict.mine) };
  const isPicture = fileTypeOf(name)?.format === 'picture';
  return (
    <Dialog title={<Name>{name}</Name>} onClose={onClose} isWide>
      <p className={isSplit ? 'compare-sides compare-halves' : 'compare-sides'}>
        <strong className={isPicture ? undefined : 'compare-taken'}>{t('Current version')}</strong>
        {!isSplit && <ArrowRight aria-hidden />}
        <strong className={isPicture ? undefined : 'compare-given'}>
          <Name>{t('Version from {device}', { device: conflict.device })}</Name>
        </strong>
      </p>
      {isPicture ? <PictureComparison {...sides} /> : <Texts {...sides} isSplit={isSplit} />}
    </Dialog>
  );
}
