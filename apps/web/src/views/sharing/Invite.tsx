import { useState, type SubmitEvent } from 'react';
import type { Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { GRANTABLE_ROLES, ROLE_DESCRIPTIONS } from './roles';
import { useDraft } from './useDraft';
import { takeList } from './recipients';
import { RecipientField } from './RecipientField';

interface Props {
  /** Identifies the shared item, which keys the draft of entered names. */
  what: string;
  isBusy: boolean;
  /** Returns the rejected names that can be corrected. Throws if none could be submitted. */
  onInvite: (changes: { who: string; role: Role }[]) => Promise<string[]>;
}

/** Grants access to the recipients on display, and to no one else. Rejected names stay in the field. */
export function Invite({ what, isBusy, onInvite }: Props) {
  const [picking, setPicking] = useDraft(what);
  const [role, setRole] = useState<Role>('editor');
  const isTyping = picking.text.trim() !== '';
  const send = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isTyping) {
      setPicking(takeList(picking));
      return;
    }
    try {
      const refused = await onInvite(picking.chosen.map(({ who }) => ({ who, role })));
      setPicking({ chosen: [], text: refused.join(', ') });
    } catch {
      // The error appears below, and the field keeps its value.
    }
  };
  return (
    <form className="invite" onSubmit={(event) => void send(event)}>
      <RecipientField label={t('Names')} value={picking} onChange={setPicking} />
      <Choice
        label={t('Permission')}
        value={role}
        choices={GRANTABLE_ROLES.map((each) => [each, ROLES[each]] as const)}
        onChoose={setRole}
      />
      <Button type="submit" variant="main" disabled={isBusy || (!isTyping && picking.chosen.length === 0)}>
        {isTyping ? t('Choose') : t('Share')}
      </Button>
      <p className="soft invite-meaning">{ROLE_DESCRIPTIONS[role]}</p>
    </form>
  );
}
