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
  const id = useDetails(place).data?.id;
  return (
    <Dialog title={t('Share {name}', { name: quoted(entry.name) })} onClose={onClose} isWide>
      <div className="share-parts">
        {isFolder ? <People folder={place} initialNs={entry.ns} /> : <FilePeople file={place} />}
        <Links place={place} isFolder={isFolder} />
      </div>
      <div className="share-foot">{id !== undefined && <CopyItemAddress id={id} />}</div>
    </Dialog>
  );
}
