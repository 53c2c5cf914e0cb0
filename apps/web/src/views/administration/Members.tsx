import { UsersRound } from 'lucide-react';
import { useState } from 'react';
import type { Member } from '../../api/schema';
import { initialOf } from '../../text/text';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { counted, t } from '../../words/words';
import { GROUP } from '../sharing/Avatar';
import { useGroupLabels } from '../sharing/useGroups';
import { useNames } from '../sharing/useNames';
import { MEMBER_ROLES } from './AddMembers';
import type { MemberChange } from './GroupDialog';

interface Props {
  members: Member[];
  isBusy: boolean;
  onChange: (change: MemberChange) => void;
}

export function Members({ members, isBusy, onChange }: Props) {
  const [ticked, setTicked] = useState<ReadonlySet<string>>(new Set());
  const [labelOf, nameOf] = [useGroupLabels(), useNames(members.map(({ who }) => who))];
  const chosen = members.filter(({ who }) => ticked.has(who)).map(({ who }) => who);
  const tick = (who: string, isTicked: boolean) => {
    const changed = new Set(ticked);
    if (isTicked) changed.add(who);
    else changed.delete(who);
    setTicked(changed);
  };
  if (members.length === 0) return <p className="soft">{t('This group has no members yet.')}</p>;
  return (
    <section className="members" aria-label={t('Members')}>
      <header>
        <p className="soft">
          {counted(members.length, 'member')}. {t('Managers can add and remove members.')}
        </p>
        {chosen.length > 0 && (
          <Button disabled={isBusy} onClick={() => onChange({ remove: chosen })}>
            {t('Remove {who}', { who: counted(chosen.length, 'member') })}
          </Button>
        )}
      </header>
      <ul className="rows">
        {members.map(({ who, is_manager }) => {
          const isGroup = GROUP.test(who);
          const name = isGroup ? labelOf(who) : nameOf(who);
          return (
            <li key={who}>
              <label>
                <input
                  type="checkbox"
                  checked={ticked.has(who)}
                  onChange={(event) => tick(who, event.target.checked)}
                />
                <span className="avatar" aria-hidden>
                  {isGroup ? <UsersRound /> : initialOf(name)}
                </span>
                <span className="rows-text">
                  <Name>{name}</Name>
                  {name !== who && <span className="soft">{isGroup ? t('Group') : who}</span>}
                </span>
              </label>
              <Choice
                label={t('Role for {who}', { who })}
                isLabelVisible={false}
                value={is_manager ? 'manager' : 'member'}
                choices={MEMBER_ROLES}
                disabled={isBusy}
                onChoose={(memberRole) => onChange({ add: [who], as_managers: memberRole === 'manager' })}
              />
            </li>
          );
        })}
      </ul>
    </section>
  );
}
