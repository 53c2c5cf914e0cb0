import { useState, type SubmitEvent } from 'react';
import type { Role } from '../../api/schema';
import type { Place } from '../../places/place';
import { ROLES } from '../../places/rights';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { RecipientField } from './RecipientField';
import { takeList } from './recipients';
import { Refusals } from './Refusals';
import { GRANTABLE_ROLES, ROLE_DESCRIPTIONS } from './roles';
import { useDraft } from './useDraft';
import { remedyFor, type Grants } from './useGrants';

/** Grants access to the recipients on display, and to no one else. Rejected names stay in the field. */
export function Invite({ place, isFolder, grants }: { place: Place; isFolder: boolean; grants: Grants }) {
  const [picking, setPicking] = useDraft(`${useSession().login} ${place.ns ?? ''} ${place.path}`);
  const [role, setRole] = useState<Role>(isFolder ? 'editor' : 'viewer');
  const isTyping = picking.text.trim() !== '';
  const send = async (event: SubmitEvent) => {
    event.preventDefault();
    if (isTyping) {
      setPicking(takeList(picking));
      return;
    }
    try {
      const refused = await grants.apply(picking.chosen.map(({ who }) => ({ who, role })));
      const mistyped = refused.filter((each) => !remedyFor(each)).map(({ who }) => who);
      setPicking({ chosen: [], text: mistyped.join(', ') });
    } catch {
      // The error appears below, and the field keeps its value.
    }
  };
  const isEmpty = !isTyping && picking.chosen.length === 0;
  return (
    <>
      <form className="invite" onSubmit={(event) => void send(event)}>
        <RecipientField label={t('Names')} value={picking} onChange={setPicking} hasGroups={isFolder} />
        {isFolder ? (
          <Choice
            label={t('Permission')}
            isLabelVisible={false}
            value={role}
            choices={GRANTABLE_ROLES.map((each) => [each, ROLES[each]] as const)}
            onChoose={setRole}
          />
        ) : (
          <p className="soft invite-file">{t('They sign in to open and download this file.')}</p>
        )}
        <Button type="submit" variant="main" disabled={grants.isBusy || isEmpty}>
          {isTyping ? t('Choose') : t('Share')}
        </Button>
        {isFolder && <p className="soft invite-meaning">{ROLE_DESCRIPTIONS[role]}</p>}
      </form>
      <ProblemLine error={grants.error} />
      <Refusals grants={grants} />
    </>
  );
}
