import {
  AtSign,
  BadgeCheck,
  Database,
  FolderOutput,
  KeyRound,
  Mail,
  Pencil,
  ShieldAlert,
  ShieldOff,
  Trash2,
  UserCheck,
  UserPlus,
  UserX,
  type LucideIcon,
} from 'lucide-react';
import type { PersonLine } from '../../api/schema';
import { useSession } from '../../state/session';
import { useSite } from '../../state/site';
import type { Action } from '../../ui/Menu';
import { t } from '../../words/words';
import type { AccountDialogRequest, SingleStep } from './AccountDialog';
import type { StateStep } from './SetState';

/** The actions available for accounts. Administrators cannot lock themselves out. */
export function useAccountActions(
  openDialog: (dialog: AccountDialogRequest) => void,
): (accounts: PersonLine[]) => Action[] {
  const { login } = useSession();
  const { can_send_mail } = useSite();
  const forOne = (what: SingleStep, label: string, icon: LucideIcon, [account]: PersonLine[]): Action[] =>
    account ? [{ label, icon, isMinor: what !== 'leave', run: () => openDialog({ what, account }) }] : [];
  const forAll = (
    what: StateStep | 'quota',
    label: string,
    icon: LucideIcon,
    accounts: PersonLine[],
  ): Action[] =>
    accounts.length > 0
      ? [{ label, icon, isDangerous: what === 'delete', run: () => openDialog({ what, accounts }) }]
      : [];
  return (accounts) => {
    // A team folder has no state of its own that its members would notice.
    const others = accounts.filter((each) => each.login !== login && each.kind !== 'team');
    const person = accounts.filter(({ kind }) => kind === 'person' && accounts.length === 1);
    const team = accounts.filter(({ kind }) => kind === 'team' && accounts.length === 1);
    const other = person.filter((each) => others.includes(each));
    const coded = other.filter((each) => each.has_codes);
    const active = others.filter(isActive);
    const welcome = person.filter((each) => can_send_mail && isActive(each) && each.is_email_confirmed);
    const leaver = other.filter((each) => each.state === 'disabled' && !each.is_guest);
    return [
      ...forAll(
        'promote',
        t('Make a member'),
        UserPlus,
        accounts.filter(({ is_guest }) => is_guest),
      ),
      ...forAll('confirm', t('Confirm'), BadgeCheck, accounts.filter(isUnconfirmed)),
      ...forOne('describe', t('Name and email'), Pencil, person),
      ...forOne('rename', t('Change username'), AtSign, person),
      ...forOne('renameTeam', t('Rename'), Pencil, team),
      ...forAll('quota', t('Storage limit'), Database, accounts),
      ...forOne('welcome', t('Send a welcome email'), Mail, welcome),
      ...forOne('reset', t('Reset password'), KeyRound, other),
      ...forOne('codes', t('Turn off two-factor authentication'), ShieldOff, coded),
      ...forOne('secure', t('Secure after a break-in'), ShieldAlert, other),
      ...forAll(
        'enable',
        t('Enable'),
        UserCheck,
        others.filter((each) => !isActive(each)),
      ),
      ...(other.length === 1
        ? forOne('leave', t('Disable'), UserX, active)
        : forAll('disable', t('Disable'), UserX, active)),
      ...forOne('leave', t('Hand over files'), FolderOutput, leaver),
      ...forAll(
        'delete',
        t('Delete'),
        Trash2,
        others.filter(({ state }) => state !== 'deleted'),
      ),
    ];
  };
}

function isActive({ state }: PersonLine): boolean {
  return state === 'active';
}

function isUnconfirmed({ state, is_pending, email, is_email_confirmed }: PersonLine): boolean {
  return state === 'active' && (is_pending || (email !== '' && !is_email_confirmed));
}
