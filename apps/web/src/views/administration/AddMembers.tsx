import { useState, type SubmitEvent } from 'react';
import { Button } from '../../ui/Button';
import { Choice, Field } from '../../ui/Field';
import { t } from '../../words/words';
import type { MemberChange } from './GroupDialog';

export const MEMBER_ROLES = [
  ['member', t('Member')],
  ['manager', t('Manager')],
] as const;
export type MemberRole = (typeof MEMBER_ROLES)[number][0];

interface Props {
  isBusy: boolean;
  onAdd: (change: MemberChange) => Promise<unknown>;
}

/** Adds members from one name or a pasted list. */
export function AddMembers({ isBusy, onAdd }: Props) {
  const [names, setNames] = useState('');
  const [memberRole, setMemberRole] = useState<MemberRole>('member');
  const send = async (event: SubmitEvent) => {
    event.preventDefault();
    const add = [...new Set(names.split(/[\s,;]+/).filter((name) => name !== ''))];
    try {
      await onAdd({ add, as_managers: memberRole === 'manager' });
      setNames('');
    } catch {
      // The error shows below; keep the names for correction.
    }
  };
  return (
    <form className="add-members" onSubmit={(event) => void send(event)}>
      <Field
        label={t('Add people or groups')}
        placeholder="bob, ann@example.org, group/design"
        value={names}
        onChange={(event) => setNames(event.target.value)}
        first="all"
        autoCapitalize="none"
        autoComplete="off"
        spellCheck={false}
        required
      />
      <Choice label={t('As')} value={memberRole} choices={MEMBER_ROLES} onChoose={setMemberRole} />
      <Button type="submit" variant="main" disabled={isBusy}>
        {t('Add')}
      </Button>
    </form>
  );
}
