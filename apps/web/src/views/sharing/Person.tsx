import { ChevronDown, UserMinus } from 'lucide-react';
import { useState } from 'react';
import type { Role, RouteLine } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { IconButton } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { Reasons } from './Reasons';
import { rolesFor } from './roles';
import { nameOfHolder, notesOnRoute } from './routes';

interface Props {
  route: RouteLine;
  isBusy: boolean;
  onRole: (role: Role) => void;
  onRemove: () => void;
}

/** Somebody with a role on the item itself, and the reason for a member's access on demand. */
export function Person({ route, isBusy, onRole, onRemove }: Props) {
  const { kind, role, ns } = route;
  const { login, is_guest } = route.who;
  const who = nameOfHolder(route.who);
  const [isOpen, setOpen] = useState(false);
  const offered = rolesFor(kind === 'member', is_guest === true);
  const roles = offered.includes(role) ? offered : [...offered, role];
  const notes = notesOnRoute(route);
  const more = notes.length > 0 && <span className="soft">{notes.join(' · ')}</span>;
  return (
    <li className="person">
      <Avatar who={GROUP.test(login) ? login : who} />
      {kind === 'member' ? (
        <button
          type="button"
          className="rows-text person-name"
          aria-expanded={isOpen}
          title={t('Why {who} has access', { who })}
          onClick={() => setOpen(!isOpen)}
        >
          <span>
            <Name>{who}</Name>
            <ChevronDown aria-hidden />
          </span>
          {more}
        </button>
      ) : (
        <span className="rows-text">
          <Name>{who}</Name>
          {more}
        </span>
      )}
      <span className="person-actions">
        <Choice
          label={t('Access level for {who}', { who })}
          isLabelVisible={false}
          value={role}
          choices={roles.map((each) => [each, ROLES[each]] as const)}
          onChoose={onRole}
          disabled={isBusy}
        />
        <IconButton label={t('Remove {who}', { who })} disabled={isBusy} onClick={onRemove}>
          <UserMinus />
        </IconButton>
      </span>
      {isOpen && <Reasons ns={ns} who={login} />}
    </li>
  );
}
