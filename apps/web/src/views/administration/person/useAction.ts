import { useMutation } from '@tanstack/react-query';
import { actOnAccount } from '../../../api/organisation';
import type { ActionDone, PersonAction } from '../../../api/schema';
import { useRefreshAccounts } from '../useAccounts';

/** Acts on an account and shows the result. An action that fails may have done a part of its work. */
export function useAction(login: string, onDone: (done: ActionDone) => void) {
  const refresh = useRefreshAccounts();
  return useMutation({
    mutationFn: (action: PersonAction) => actOnAccount(login, action),
    onSuccess: onDone,
    onSettled: () => void refresh(),
  });
}
