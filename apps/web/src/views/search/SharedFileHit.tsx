import type { SharedFileMatch } from '../../api/schema';
import { addressOf } from '../../places/address';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { useName } from '../history/useName';

/** A search result that is shared with the user by itself. */
export function SharedFileHit({ match: { name, owner, link } }: { match: SharedFileMatch }) {
  const who = useName(owner);
  return (
    <li className="hit">
      <EntryIcon kind="file" name={name} />
      <div className="hit-text">
        {/* Loading another page asks first if that would end an upload. */}
        <a className="hit-name" href={addressOf({ view: 'folder', place: { link, path: '/' } })}>
          <Name>{name}</Name>
        </a>
        <p className="hit-facts soft">
          <Name>{t('Shared by {who}', { who })}</Name>
        </p>
      </div>
    </li>
  );
}
