import { BadgeCheck, Database, KeyRound, Pencil, Trash2, UserCheck, UserPlus, UserX } from 'lucide-react';
import type { AccountLine } from '../../api/schema';
import { useSession } from '../../state/session';
import type { Action } from '../../ui/Menu';
import { t } from '../../words/words';
import type { AccountDialogRequest } from './AccountDialog';

/** The actions available for accounts. Administrators cannot lock themselves out. */
export function useAccountActions(
  openDialog: (dialog: AccountDialogRequest) => void,
): (accounts: AccountLine[]) => Action[] {
  const { login } = useSession();
  return (accounts) => {
    const [account] = accounts;
    if (account === undefined) return [];
    const others = accounts.filter((each) => each.login !== login);
    const unconfirmed = accounts.filter(isUnconfirmed);
    const guests = accounts.filter(({ is_guest }) => is_guest);
    const actions: (Action | false)[] = [
      guests.length > 0 && {
        label: t('Make a member'),
        icon: UserPlus,
        run: () => openDialog({ what: 'promote', accounts: guests }),
      },
      unconfirmed.length > 0 && {
        label: t('Confirm'),
        icon: BadgeCheck,
        run: () => openDialog({ what: 'confirm', accounts: unconfirmed }),
      },
      accounts.length === 1 && {
        label: t('Name and email'),
        icon: Pencil,
        run: () => openDialog({ what: 'describe', account }),
      },
      { label: t('Storage limit'), icon: Database, run: () => openDialog({ what: 'quota', accounts }) },
      accounts.length === 1 &&
        others.length === 1 && {
          label: t('Reset password'),
          icon: KeyRound,
          run: () => openDialog({ what: 'reset', account }),
        },
      others.some(({ state }) => state !== 'active') && {
        label: t('Enable'),
        icon: UserCheck,
        run: () => openDialog({ what: 'enable', accounts: others.filter(({ state }) => state !== 'active') }),
      },
      others.some(({ state }) => state === 'active') && {
        label: t('Disable'),
        icon: UserX,
        run: () =>
          openDialog({ what: 'disable', accounts: others.filter(({ state }) => state === 'active') }),
      },
      others.some(({ state }) => state !== 'deleted') && {
        label: t('Delete'),
        icon: Trash2,
        isDangerous: true,
        run: () =>
          openDialog({ what: 'delete', accounts: others.filter(({ state }) => state !== 'deleted') }),
      },
    ];
    return actions.filter((action) => action !== false);
  };
}

function isUnconfirmed({ state, invited_by, email, is_email_confirmed }: AccountLine): boolean {
  return state === 'active' && (Boolean(invited_by) || (email !== '' && !is_email_confirmed));
}
