import { useMutation } from '@tanstack/react-query';
import { changeAccount } from '../../api/administration';
import type { PersonLine, AccountStep } from '../../api/schema';
import { usePatchAccount } from './useAccounts';

/** Applies a change to each account in turn and shows the results. Stops at the first error. */
export function useStep(accounts: readonly PersonLine[], onDone: () => void) {
  const patch = usePatchAccount();
  return useMutation({
    mutationFn: async ({ step, changed }: { step: AccountStep; changed: Partial<PersonLine> }) => {
      for (const { login } of accounts) {
        await changeAccount(login, step);
        patch(login, changed);
      }
    },
    onSuccess: onDone,
  });
}
