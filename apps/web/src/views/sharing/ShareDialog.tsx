import { Problem } from '../../api/problem';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { useDetails } from '../../state/folder';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { CopyItemAddress } from './CopyButton';
import { FilePeople } from './FilePeople';
import { Links } from './Links';
import { People } from './People';
import './sharing.css';

interface Props {
  place: Place;
  entry: Pick<Entry, 'name' | 'kind' | 'ns'>;
  onClose: () => void;
}

/** Manages access to a file or folder: members and share links. */
export function ShareDialog({ place, entry, onClose }: Props) {
  const isFolder = entry.kind === 'dir';
  const details = useDetails(place);
  const id = details.data?.id;
  const isOutside = details.error instanceof Problem && details.error.isAccessEnded;
  return (
    <Dialog title={t('Share {name}', { name: quoted(entry.name) })} onClose={onClose} isWide>
      <div className="share-parts">
        {isFolder ? (
          <People folder={place} name={entry.name} initialNs={entry.ns} isOutside={isOutside} />
        ) : (
          <FilePeople file={place} name={entry.name} />
        )}
        {!isOutside && <Links place={place} isFolder={isFolder} />}
      </div>
      <div className="share-foot">{id !== undefined && <CopyItemAddress id={id} />}</div>
    </Dialog>
  );
}
