import { X } from 'lucide-react';
import { Choice } from '../../../ui/Field';
import { Name } from '../../../ui/Name';
import { t } from '../../../words/words';
import { useGroupLabels, useGroups } from '../../sharing/useGroups';
import '../../sharing/recipients.css';

interface Props<Groups> {
  label: string;
  groups: Groups;
  onChange: (groups: Groups) => void;
}

const CIRCLES = [
  ['all', t('Every member')],
  ['some', t('Only some groups, or nobody')],
] as const;

/** Who may do something: everybody, which is `null`, or the members of some groups. */
export function Allowed({ label, groups, onChange }: Props<string[] | null>) {
  return (
    <div className="rules-groups" role="group" aria-label={label}>
      <Choice
        label={label}
        value={groups === null ? 'all' : 'some'}
        choices={CIRCLES}
        onChoose={(circle) => onChange(circle === 'all' ? null : [])}
      />
      {groups && <GroupsField label={t('Allowed groups')} groups={groups} onChange={onChange} />}
      {groups?.length === 0 && <p className="field-note">{t('Without a group, nobody may.')}</p>}
    </div>
  );
}

/** Chooses any number of groups. */
export function GroupsField({ label, groups, onChange }: Props<string[]>) {
  const others = (useGroups().data ?? []).filter(({ name }) => !groups.includes(name));
  const labelOf = useGroupLabels();
  return (
    <div className="rules-groups">
      <Choice
        label={label}
        value=""
        choices={[['', t('Add a group…')], ...others.map(({ name, label }) => [name, label] as const)]}
        onChoose={(group) => onChange([...groups, group])}
      />
      {groups.length > 0 && (
        <ul className="chips">
          {groups.map((group) => (
            <li key={group}>
              <Name>{labelOf(group)}</Name>
              <button
                type="button"
                aria-label={t('Leave out {who}', { who: labelOf(group) })}
                onClick={() => onChange(groups.filter((each) => each !== group))}
              >
                <X aria-hidden />
              </button>
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
