import type { Account } from '../../api/administration';
import { Describe } from './Describe';
import { Quota } from './Quota';
import { Reset } from './Reset';
import { SetState, type StateStep } from './SetState';

/** The requested action and its accounts. */
export type Asked =
  { what: 'describe' | 'reset'; account: Account } | { what: 'quota' | StateStep; accounts: Account[] };

export function AccountDialog({ asked, onClose }: { asked: Asked; onClose: () => void }) {
  switch (asked.what) {
    case 'describe':
      return <Describe account={asked.account} onClose={onClose} />;
    case 'reset':
      return <Reset account={asked.account} onClose={onClose} />;
    case 'quota':
      return <Quota accounts={asked.accounts} onClose={onClose} />;
    default:
      return <SetState step={asked.what} accounts={asked.accounts} onClose={onClose} />;
  }
}
