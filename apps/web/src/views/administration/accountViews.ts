import type { OwnerKind } from '../../api/schema';
import type { View } from '../../places/address';

const PAGES = { person: 'people', team: 'teams', service: 'services' } as const;

/** The list of a kind of account, or the page of one of them. */
export function viewOfAccounts(kind: OwnerKind, login?: string): View {
  return { view: 'administration', page: PAGES[kind], login };
}
