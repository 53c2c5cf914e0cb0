import { useState } from 'react';
import type { Access, AccessLine, Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { useSession } from '../../state/session';
import { foldForSearch } from '../../text/text';
import { Field } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { counted, t } from '../../words/words';
import { Avatar } from './Avatar';
import { Person } from './Person';

/** Longer lists get a search field. */
const SHOWN_COUNT_MAX = 30;

interface Props {
  ns: string | undefined;
  access: Access | undefined;
  isBusy: boolean;
  onRole: (grant: AccessLine, role: Role | null) => void;
}

/** Lists everyone with access, and their roles. */
export function PeopleList({ ns, access, isBusy, onRole }: Props) {
  const [searchText, setSearchText] = useState('');
  const { login, name } = useSession();
  const isOwn = access === undefined || access.owner === login;
  const ownerName = isOwn ? t('{who} (you)', { who: name || login }) : access.owner_name || access.owner;
  const grants = access?.grants ?? [];
  const found = grants.filter((grant) =>
    foldForSearch(`${grant.name} ${grant.who}`).includes(foldForSearch(searchText.trim())),
  );
  const shown = found.slice(0, SHOWN_COUNT_MAX);
  return (
    <>
      {grants.length > SHOWN_COUNT_MAX && (
        <Field
          label={t('Find someone with access')}
          type="search"
          value={searchText}
          onChange={(event) => setSearchText(event.target.value)}
        />
      )}
      <ul className="rows sharing-list" aria-label={t('People with access')}>
        <li>
          <Avatar who={ownerName} />
          <span className="rows-text">
            <Name>{ownerName}</Name>
          </span>
          <span className="soft">{ROLES.owner}</span>
        </li>
        {ns !== undefined &&
          shown.map((grant) => (
            <Person
              key={grant.who}
              ns={ns}
              grant={grant}
              isBusy={isBusy}
              onRole={(role) => onRole(grant, role)}
            />
          ))}
      </ul>
      {found.length > shown.length && (
        <p className="soft">{t('and {others}', { others: counted(found.length - shown.length, 'other') })}</p>
      )}
    </>
  );
}
