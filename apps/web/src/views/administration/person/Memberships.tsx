import { useState } from 'react';
import { Button } from '../../../ui/Button';
import { Name } from '../../../ui/Name';
import { t } from '../../../words/words';
import { Section } from '../../account/Section';
import { useGroupLabels } from '../../sharing/useGroups';
import { GroupDialog } from '../GroupDialog';

/** An account's groups, each of which opens. */
export function Memberships({ groups }: { groups: readonly string[] }) {
  const labelOf = useGroupLabels();
  const [opened, open] = useState<string>();
  return (
    <Section title={t('Groups')} note={t('Including those that it is in through another group.')}>
      {groups.length === 0 && <p className="soft">{t('None')}</p>}
      {groups.length > 0 && (
        <div className="account-buttons person-groups">
          {groups.map((group) => (
            <Button key={group} onClick={() => open(group)}>
              <Name>{labelOf(group)}</Name>
            </Button>
          ))}
        </div>
      )}
      {opened !== undefined && <GroupDialog group={opened} onClose={() => open(undefined)} />}
    </Section>
  );
}
