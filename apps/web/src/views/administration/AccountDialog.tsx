import type { AccountLine } from '../../api/schema';
import { Describe } from './Describe';
import { Quota } from './Quota';
import { Reset } from './Reset';
import { SetState, type StateStep } from './SetState';

/** The requested action and its accounts. */
export type AccountDialogRequest =
  | { what: 'describe' | 'reset'; account: AccountLine }
  | { what: 'quota' | StateStep; accounts: AccountLine[] };

export function AccountDialog({ dialog, onClose }: { dialog: AccountDialogRequest; onClose: () => void }) {
  switch (dialog.what) {
    case 'describe':
      return <Describe account={dialog.account} onClose={onClose} />;
    case 'reset':
      return <Reset account={dialog.account} onClose={onClose} />;
    case 'quota':
      return <Quota accounts={dialog.accounts} onClose={onClose} />;
    default:
      return <SetState step={dialog.what} accounts={dialog.accounts} onClose={onClose} />;
  }
}
