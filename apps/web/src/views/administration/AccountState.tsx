import type { PersonLine } from '../../api/schema';
import { t } from '../../words/words';
import { isPending } from './order';
import './people.css';

const STATES: Record<PersonLine['state'] | 'new' | 'pending' | 'archived' | 'unmanaged', string> = {
  pending: t('Invitation pending'),
  new: t('Not signed in yet'),
  active: t('Active'),
  disabled: t('Disabled'),
  deleted: t('Deleted'),
  archived: t('Archived'),
  unmanaged: t('No manager'),
};

export function AccountState({ account }: { account: PersonLine }) {
  const { kind, state, signed_in, team } = account;
  const isNew = kind === 'person' && state === 'active' && !signed_in;
  const ofTeam = team?.state === 'active' && !team.has_manager ? 'unmanaged' : team?.state;
  const shown = ofTeam ?? (isPending(account) ? 'pending' : isNew ? 'new' : state);
  return <span className={`account-state account-${shown}`}>{STATES[shown]}</span>;
}
