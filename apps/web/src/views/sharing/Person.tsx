import { ChevronDown, UserMinus } from 'lucide-react';
import { useState } from 'react';
import type { AccessLine, Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { Avatar, GROUP } from './Avatar';
import { Reasons } from './Reasons';
import { GRANTABLE_ROLES } from './roles';
import { notesOn } from './useNames';

interface Props {
  ns: string;
  grant: AccessLine;
  isBusy: boolean;
  /** `null` removes access. */
  onRole: (role: Role | null) => void;
}

/** One member and their role, with the reason for their access on demand. */
export function Person({ ns, grant, isBusy, onRole }: Props) {
  const { role, until } = grant;
  const isGroup = GROUP.test(grant.who);
  const who = grant.name || grant.who.replace(GROUP, '');
  const [isOpen, setOpen] = useState(false);
  const roles = GRANTABLE_ROLES.includes(role) ? GRANTABLE_ROLES : [...GRANTABLE_ROLES, role];
  const more = [
    ...(isGroup ? [t('Group')] : notesOn(grant.who, grant.name, grant.invited_by)),
    ...(until === null ? [] : [t('Until {time}', { time: formatTime(until) })]),
  ];
  return (
    <li className="person">
      <Avatar who={isGroup ? grant.who : who} />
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
        {more.length > 0 && <span className="soft">{more.join(' · ')}</span>}
      </button>
      <span className="person-actions">
        <Choice
          label={t('Access level for {who}', { who })}
          isLabelVisible={false}
          value={role}
          choices={roles.map((each) => [each, ROLES[each]] as const)}
          onChoose={onRole}
          disabled={isBusy}
        />
        <IconButton label={t('Remove {who}', { who })} disabled={isBusy} onClick={() => onRole(null)}>
          <UserMinus />
        </IconButton>
      </span>
      {isOpen && <Reasons ns={ns} who={grant.who} />}
    </li>
  );
}
