import { ChevronLeft, ChevronRight, Download, X } from 'lucide-react';
import type { ReactNode, Ref } from 'react';
import type { Entry } from '../../api/schema';
import type { View } from '../../places/address';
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

const BACK: Partial<Record<View['view'], string>> = {
  photos: t('Back to photos'),
  search: t('Back to the results'),
  offline: t('Back to the list'),
  favourites: t('Back to the list'),
  recent: t('Back to the list'),
  shared: t('Shared with me'),
};

interface Props {
  name: string;
  /** Goes before the other facts. */
  note: string | undefined;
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
export function PreviewBar({
  name,
  note,
  entry,
  siblings,
  onShow,
  onLeave,
  onDownload,
  ref,
  children,
}: Props) {
  const { index, count, previous, next, taken } = siblings;
  const position = index < 0 || count === 1 ? '' : t('{index} of {count}', { index: index + 1, count });
  const size = entry && formatSize(entry.size);
  return (
    <header className="preview-bar">
      <IconButton label={BACK[siblings.origin.view] ?? t('Back to folder')} onClick={onLeave}>
        <X />
      </IconButton>
      <div className="preview-name">
        <h1>
          <Name>{name}</Name>
        </h1>
        <p className="soft">
          {[note, taken !== undefined && TAKEN.format(taken), position, size].filter(Boolean).join(' · ')}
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
