import type { PersonLine } from '../../api/schema';

export type AccountOrder = { by: string; isDescending: boolean };

const VALUES: Record<string, (account: PersonLine) => number> = {
  quota: ({ quota }) => quota ?? Infinity,
  used: ({ used }) => used ?? 0,
  signedIn: ({ signed_in }) => signed_in ?? 0,
  state: (account) => (isPending(account) ? -1 : ['active', 'disabled', 'deleted'].indexOf(account.state)),
};

/** Whether the person was invited, and has not proved that the address is theirs. */
export function isPending({ state, is_pending }: PersonLine): boolean {
  return state === 'active' && is_pending;
}

/** Sorts by the chosen column, then by login. */
export function sortAccounts(
  accounts: readonly PersonLine[],
  { by, isDescending }: AccountOrder,
): PersonLine[] {
  const valueOf = VALUES[by] ?? (() => 0);
  const sign = isDescending ? -1 : 1;
  return accounts.toSorted((one, other) => {
    const [a, b] = [valueOf(one), valueOf(other)];
    if (a !== b) return a < b ? -sign : sign;
    return (by === 'person' ? sign : 1) * (one.login < other.login ? -1 : 1);
  });
}
