import { ROLES } from '../../places/rights';
import { quietly } from '../../state/act';
import { Button } from '../../ui/Button';
import { t } from '../../words/words';
import { Invitee } from './Invitee';
import { remedyFor, type Grants, type Refused } from './useGrants';
import { useAccountsOf, useNames } from './useNames';

/** Those who were not given access, each with the reason or the step that is missing. */
export function Refusals({ name, grants }: { name: string; grants: Grants }) {
  if (grants.refused.length === 0) return null;
  const describe = (refused: Refused) => {
    const { who, role, problem, terms } = refused;
    switch (remedyFor(refused)) {
      case 'invite':
        return (
          <>
            <Invitee
              invitation={{ email: who, item: name, message: terms.message }}
              onInvited={(login) =>
                grants.applyToInvited({ who: login, role: role === 'manager' ? 'editor' : role }, terms)
              }
            />
            {role === 'manager' && <p className="soft">{t('As a guest they can edit, but not share.')}</p>}
          </>
        );
      case 'change':
        return <Member refused={refused} grants={grants} />;
      case 'confirm':
        return <Unconfirmed refused={refused} grants={grants} />;
      case undefined:
        return (
          <>
            <b>{who}</b> <span className="soft">{problem.message}</span>
          </>
        );
    }
  };
  return (
    <ul className="refusals" aria-label={t('Not added')} aria-live="polite">
      {grants.refused.map((refused) => (
        <li key={refused.who}>{describe(refused)}</li>
      ))}
    </ul>
  );
}

/** Somebody who was added again, with another role than they have. */
function Member({ refused: { who, role, terms }, grants }: { refused: Refused; grants: Grants }) {
  const nameOf = useNames([who]);
  return (
    <div className="stranger">
      <p>{t('{who} already has access, which was not changed.', { who: nameOf(who) })}</p>
      <Button onClick={() => grants.dismiss(who)}>{t('Leave it')}</Button>
      <Button
        disabled={grants.isBusy}
        onClick={() => quietly(grants.apply([{ who, role }], { ...terms, only_new: false }))}
      >
        {t('Change to “{role}”', { role: ROLES[role ?? 'viewer'] })}
      </Button>
    </div>
  );
}

function Unconfirmed({ refused: { who, role, terms }, grants }: { refused: Refused; grants: Grants }) {
  const inviter = useAccountsOf([who])[0]?.invited_by ?? t('Someone');
  return (
    <div className="stranger">
      <p>
        {t(
          '{inviter} invited {who}, who has not confirmed this address. Whoever sent the invitation may be able to sign in as them and see what you share.',
          { who, inviter },
        )}
      </p>
      <Button onClick={() => grants.dismiss(who)}>{t('Do not share')}</Button>
      <Button
        variant="danger"
        disabled={grants.isBusy}
        onClick={() => quietly(grants.apply([{ who, role }], { ...terms, allow_unconfirmed: true }))}
      >
        {t('Share anyway')}
      </Button>
    </div>
  );
}
