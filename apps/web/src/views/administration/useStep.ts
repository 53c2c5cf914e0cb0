import { useMutation } from '@tanstack/react-query';
import { changeAccount } from '../../api/administration';
import type { AccountLine, AccountStep } from '../../api/schema';
import { usePatchAccounts } from './useAccounts';

/** Applies a change to each account in turn and shows the results. Stops at the first error. */
export function useStep(accounts: readonly AccountLine[], onDone: () => void) {
  const patch = usePatchAccounts();
  return useMutation({
    mutationFn: async ({ step, changed }: { step: AccountStep; changed: Partial<AccountLine> }) => {
      for (const { login } of accounts) {
        await changeAccount(login, step);
        patch.change([login], changed);
      }
    },
    onSuccess: onDone,
  });
}
