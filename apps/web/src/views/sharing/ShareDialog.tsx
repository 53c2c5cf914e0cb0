import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { quoted } from '../../text/text';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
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
  return (
    <Dialog title={t('Share {name}', { name: quoted(entry.name) })} onClose={onClose} isWide>
      <div className={isFolder ? 'share-columns' : undefined}>
        {isFolder && <People folder={place} initialNs={entry.ns} />}
        <Links place={place} isFolder={isFolder} />
      </div>
      {!isFolder && (
        <p className="soft">
          {t('To give access to people with an account, share the folder that contains this file.')}
        </p>
      )}
    </Dialog>
  );
}
