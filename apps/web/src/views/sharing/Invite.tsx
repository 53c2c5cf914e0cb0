import { useState, type SubmitEvent } from 'react';
import type { Role } from '../../api/schema';
import { ROLES } from '../../places/rights';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';
import { GRANTABLE_ROLES, ROLE_DESCRIPTIONS } from './roles';
import { useDraft } from './useDraft';
import { useKnownRecipients } from './useKnown';
import { parseRecipients } from './recipients';
import { RecipientField } from './RecipientField';

interface Props {
  /** Identifies the shared item, which keys the draft of entered names. */
  what: string;
  isBusy: boolean;
  /** Returns the rejected names that can be corrected. Throws if none could be submitted. */
  onInvite: (changes: { who: string; role: Role }[]) => Promise<string[]>;
}

/** Grants access to any number of users at once. Rejected names stay in the field. */
export function Invite({ what, isBusy, onInvite }: Props) {
  const [names, setNames] = useDraft(what);
  const [role, setRole] = useState<Role>('editor');
  const known = useKnownRecipients();
  const send = async (event: SubmitEvent) => {
    event.preventDefault();
    const people = parseRecipients(names);
    if (people.length === 0) return;
    try {
      setNames((await onInvite(people.map((who) => ({ who, role })))).join(', '));
    } catch {
      // The error appears below, and the field keeps its value.
    }
  };
  return (
    <form className="invite" onSubmit={(event) => void send(event)}>
      <RecipientField text={names} known={known} onType={setNames} />
      <Choice
        label={t('Permission')}
        value={role}
        choices={GRANTABLE_ROLES.map((each) => [each, ROLES[each]] as const)}
        onChoose={setRole}
      />
      <Button type="submit" variant="main" disabled={isBusy}>
        {t('Share')}
      </Button>
      <p className="soft invite-meaning">{ROLE_DESCRIPTIONS[role]}</p>
    </form>
  );
}
