import type { AccountLine } from '../../api/schema';

export type AccountOrder = { by: string; isDescending: boolean };

const VALUES: Record<string, (account: AccountLine) => number> = {
  quota: ({ quota }) => quota ?? Infinity,
  used: ({ used }) => used ?? 0,
  signedIn: ({ signed_in }) => signed_in ?? 0,
  state: (account) => (isPending(account) ? -1 : ['active', 'disabled', 'deleted'].indexOf(account.state)),
};

/** Whether the person was invited, and has not proved that the address is theirs. */
export function isPending({ state, invited_by }: AccountLine): boolean {
  return state === 'active' && Boolean(invited_by);
}

/** Sorts by the chosen column, then by login. */
export function sortAccounts(
  accounts: readonly AccountLine[],
  { by, isDescending }: AccountOrder,
): AccountLine[] {
  const valueOf = VALUES[by] ?? (() => 0);
  const sign = isDescending ? -1 : 1;
  return accounts.toSorted((one, other) => {
    const [a, b] = [valueOf(one), valueOf(other)];
    if (a !== b) return a < b ? -sign : sign;
    return (by === 'person' ? sign : 1) * (one.login < other.login ? -1 : 1);
  });
}
