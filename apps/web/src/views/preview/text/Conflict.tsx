import { Copy, FilePlus, GitCompareArrows, Replace, type LucideIcon } from 'lucide-react';
import { Problem } from '../../../api/problem';
import type { Place } from '../../../places/place';
import { useDetails } from '../../../state/folder';
import { Dialog } from '../../../ui/Dialog';
import { t } from '../../../words/words';

interface Props {
  place: Place;
  isBusy: boolean;
  onCompare: () => void;
  onCopy: () => void;
  onReplace: () => void;
  onClose: () => void;
}

/** Asks how to resolve a conflict with a concurrent save. */
export function Conflict({ place, isBusy, onCompare, onCopy, onReplace, onClose }: Props) {
  const { error } = useDetails(place);
  const isGone = error instanceof Problem && error.code === 'not_found';
  const choices: [LucideIcon, string, string, () => void][] = isGone
    ? [[FilePlus, t('Save it here again'), t('Recreates the file with your text.'), onReplace]]
    : [
        [GitCompareArrows, t('Review differences'), t('Merge the two versions, then save again.'), onCompare],
        [Copy, t('Save mine as a copy'), t('Both versions are kept as separate files.'), onCopy],
        [Replace, t('Replace theirs'), t('Theirs is kept in the version history.'), onReplace],
      ];
  // A file that is shared by itself has no folder for a copy.
  const offered = choices.filter(([, , , run]) => run !== onCopy || place.path !== '/');
  const title = isGone ? t('This file is no longer here') : t('Someone else has changed this file');
  return (
    <Dialog title={title} onClose={onClose}>
      <p>{t('Your changes are safe. What would you like to do?')}</p>
      <ul className="choices">
        {offered.map(([Icon, label, note, run]) => (
          <li key={label}>
            <button type="button" disabled={isBusy} onClick={run}>
              <Icon aria-hidden />
              <strong>{label}</strong>
              <span className="soft">{note}</span>
            </button>
          </li>
        ))}
      </ul>
    </Dialog>
  );
}
