import { Download } from 'lucide-react';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { downloadFile } from '../../state/downloads';
import { formatFullTime, formatSize } from '../../text/text';
import { Button } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import './plain.css';

/** The fallback for files without a preview: metadata and a download button. */
export function PlainFile({ place, entry, note }: { place: Place; entry: Entry; note?: string }) {
  return (
    <div className="plain-file">
      <EntryIcon {...entry} />
      <h2>
        <Name>{entry.name}</Name>
      </h2>
      <p className="soft">
        {formatSize(entry.size)} · <time>{formatFullTime(entry.modified)}</time>
      </p>
      {note !== undefined && <p>{note}</p>}
      <Button variant="main" onClick={() => downloadFile(place, entry.name)}>
        <Download aria-hidden />
        {t('Download')}
      </Button>
    </div>
  );
}
