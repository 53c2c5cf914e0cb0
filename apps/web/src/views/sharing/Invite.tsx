import { useState, type SubmitEvent } from 'react';
import type { Role } from '../../api/schema';
import type { Place } from '../../places/place';
import { ROLES } from '../../places/rights';
import { act } from '../../state/act';
import { useSession } from '../../state/session';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { MessageField } from './MessageField';
import { RecipientField } from './RecipientField';
import { takeList } from './recipients';
import { Refusals } from './Refusals';
import { FILE_ROLE_DESCRIPTIONS, ROLE_DESCRIPTIONS, rolesFor } from './roles';
import { useDraft } from './useDraft';
import { remedyFor, type Grants } from './useGrants';
import { useAccountsOf } from './useNames';

interface Props {
  place: Place;
  /** The item's name. */
  name: string;
  isFolder: boolean;
  grants: Grants;
}

/** Grants access to the recipients on display, and to no one else. Rejected names stay in the field. */
export function Invite({ place, name, isFolder, grants }: Props) {
  const [draft, setDraft] = useDraft(`${useSession().login} ${place.ns ?? ''} ${place.path}`);
  const [wanted, setRole] = useState<Role>(isFolder ? 'editor' : 'viewer');
  const [isHistoryShown, setHistoryShown] = useState(false);
  const logins = draft.chosen.map(({ who }) => who);
  const hasGuests = useAccountsOf(logins).some(({ login, is_guest }) => is_guest && logins.includes(login));
  const roles = rolesFor(isFolder, hasGuests);
  const role = roles.includes(wanted) ? wanted : 'editor';
  const hasHistory = isFolder && role !== 'uploader';
  const isTyping = draft.text.trim() !== '';
  const hasRecipients = draft.chosen.length > 0;
  const send = async (event: SubmitEvent<HTMLFormElement>) => {
    event.preventDefault();
    if (grants.isBusy) return;
    // The button is about to go, and would take the focus along.
    event.currentTarget.querySelector('input')?.focus();
    if (isTyping || !hasRecipients) {
      setDraft(takeList(draft));
      return;
    }
    try {
      const message = draft.message.trim();
      const changes = draft.chosen.map(({ who }) => ({ who, role }));
      const refused = await grants.apply(changes, {
        only_new: true,
        ...(message !== '' && { message }),
        ...(hasHistory && isHistoryShown && { with_history: true }),
      });
      const mistyped = refused.filter((each) => !remedyFor(each)).map(({ who }) => who);
      if (mistyped.length === 0) setHistoryShown(false);
      setDraft({ chosen: [], text: mistyped.join(', '), message: mistyped.length > 0 ? message : '' });
    } catch {
      // The error appears below, and the field keeps its value.
    }
  };
  return (
    <>
      <form className="invite" onSubmit={(event) => act(() => send(event))}>
        <RecipientField label={t('Names')} value={draft} onChange={setDraft} hasGroups={isFolder} />
        {hasRecipients && (
          <MessageField
            value={draft.message}
            note={isFolder ? t('It goes into the email that they get.') : t('They see it with the file.')}
            onChange={(message) => setDraft({ message })}
          />
        )}
        {hasRecipients && hasHistory && (
          <label className="closed">
            <input
              type="checkbox"
              checked={isHistoryShown}
              onChange={(event) => setHistoryShown(event.target.checked)}
            />
            {t('Show them earlier versions')}
          </label>
        )}
        {/* Until somebody is named, the room belongs to the list of members. */}
        {(hasRecipients || isTyping) && (
          <div className="invite-send">
            <Choice
              label={t('Permission')}
              isLabelVisible={false}
              value={role}
              choices={roles.map((each) => [each, ROLES[each]] as const)}
              onChoose={setRole}
            />
            <p className="soft">{(isFolder ? ROLE_DESCRIPTIONS : FILE_ROLE_DESCRIPTIONS)[role]}</p>
            <Button type="submit" variant="main" disabled={grants.isBusy}>
              {isTyping ? t('Choose') : t('Share')}
            </Button>
          </div>
        )}
      </form>
      <ProblemLine error={grants.error} />
      <Refusals name={name} grants={grants} />
    </>
  );
}
