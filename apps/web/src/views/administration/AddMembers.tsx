import { useState, type SubmitEvent } from 'react';
import { act } from '../../state/act';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { RecipientField } from '../sharing/RecipientField';
import { NOBODY, takeList } from '../sharing/recipients';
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

/** Adds members that were picked or pasted as a list. */
export function AddMembers({ isBusy, onAdd }: Props) {
  const [picking, setPicking] = useState(NOBODY);
  const isTyping = picking.text.trim() !== '';
  const [memberRole, setMemberRole] = useState<MemberRole>('member');
  const send = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isTyping) {
      setPicking(takeList(picking));
      return;
    }
    const add = picking.chosen.map(({ who }) => who);
    try {
      await onAdd({ add, as_managers: memberRole === 'manager' });
      setPicking(NOBODY);
    } catch {
      // The error shows below; keep the names for correction.
    }
  };
  return (
    <form className="add-members" onSubmit={(event) => act(() => send(event))}>
      <RecipientField label={t('Add people or groups')} value={picking} onChange={setPicking} />
      <Choice label={t('As')} value={memberRole} choices={MEMBER_ROLES} onChoose={setMemberRole} />
      <Button type="submit" variant="main" disabled={isBusy || (!isTyping && picking.chosen.length === 0)}>
        {isTyping ? t('Choose') : t('Add')}
      </Button>
    </form>
  );
}
