import { ChevronLeft, ChevronRight, Download, X } from 'lucide-react';
import type { ReactNode, Ref } from 'react';
import type { Entry } from '../../api/schema';
import { nameOf, type Place } from '../../places/place';
import { formatSize } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import type { Sibling, Siblings } from './useSiblings';
import './bar.css';

const TAKEN = new Intl.DateTimeFormat(undefined, {
  dateStyle: 'medium',
  timeZone: 'UTC',
});

interface Props {
  place: Place;
  entry: Entry | undefined;
  siblings: Siblings;
  onShow: (file: Sibling | undefined) => void;
  onLeave: () => void;
  onDownload: () => unknown;
  /** The slot for the viewer's own buttons. */
  ref: Ref<HTMLDivElement>;
  children: ReactNode;
}

/** The file's name, its position in the folder, and the actions common to all files. */
export function PreviewBar({ place, entry, siblings, onShow, onLeave, onDownload, ref, children }: Props) {
  const { index, count, previous, next, taken } = siblings;
  const position = index < 0 || count === 1 ? '' : t('{index} of {count}', { index: index + 1, count });
  const size = entry && formatSize(entry.size);
  return (
    <header className="preview-bar">
      <IconButton
        label={siblings.origin.view === 'photos' ? t('Back to photos') : t('Back to folder')}
        onClick={onLeave}
      >
        <X />
      </IconButton>
      <div className="preview-name">
        <h1>
          <Name>{nameOf(place)}</Name>
        </h1>
        <p className="soft">
          {[taken !== undefined && TAKEN.format(taken), position, size].filter(Boolean).join(' · ')}
        </p>
      </div>
      <div ref={ref} className="preview-tools" />
      <IconButton label={t('Download this file')} onClick={onDownload}>
        <Download />
      </IconButton>
      {children}
      {count > 1 && (
        <div className="preview-steps">
          <IconButton label={t('Previous file')} aria-disabled={!previous} onClick={() => onShow(previous)}>
            <ChevronLeft />
          </IconButton>
          <IconButton label={t('Next file')} aria-disabled={!next} onClick={() => onShow(next)}>
            <ChevronRight />
          </IconButton>
        </div>
      )}
    </header>
  );
}
