import type { PersonLine } from '../../api/schema';
import { t } from '../../words/words';
import { isPending } from './order';
import './people.css';

const STATES: Record<PersonLine['state'] | 'new' | 'pending', string> = {
  pending: t('Invitation pending'),
  new: t('Not signed in yet'),
  active: t('Active'),
  disabled: t('Disabled'),
  deleted: t('Deleted'),
};

export function AccountState({ account }: { account: PersonLine }) {
  const { kind, state, signed_in } = account;
  const isNew = kind === 'person' && state === 'active' && !signed_in;
  const shown = isPending(account) ? 'pending' : isNew ? 'new' : state;
  return <span className={`account-state account-${shown}`}>{STATES[shown]}</span>;
}
