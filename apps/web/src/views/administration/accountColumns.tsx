import { EllipsisVertical } from 'lucide-react';
import type { AccountLine } from '../../api/schema';
import { formatFullTime, formatSize, formatTime, initialOf } from '../../text/text';
import { IconButton } from '../../ui/Button';
import type { Column } from '../../ui/grid/Grid';
import { Menu, type Action } from '../../ui/Menu';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { isPending } from './order';

const STATES: Record<AccountLine['state'] | 'new' | 'pending', string> = {
  pending: t('Invitation pending'),
  new: t('Not signed in yet'),
  active: t('Active'),
  disabled: t('Disabled'),
  deleted: t('Deleted'),
};

export function accountColumns(actionsOf: (accounts: AccountLine[]) => Action[]): Column<AccountLine>[] {
  return [
    {
      key: 'person',
      title: t('Person'),
      isSortable: true,
      cell: (account) => <Person {...account} />,
    },
    { key: 'state', title: t('Status'), isSortable: true, cell: (account) => <State {...account} /> },
    {
      key: 'used',
      title: t('Used'),
      isSortable: true,
      cell: ({ used }) => (typeof used === 'number' ? formatSize(used) : '–'),
    },
    {
      key: 'quota',
      title: t('Storage limit'),
      isSortable: true,
      cell: ({ quota }) => (typeof quota === 'number' ? formatSize(quota) : t('No limit')),
    },
    {
      key: 'signedIn',
      title: t('Last sign-in'),
      isSortable: true,
      cell: ({ signed_in }) =>
        signed_in ? <time title={formatFullTime(signed_in)}>{formatTime(signed_in)}</time> : t('Never'),
    },
    {
      key: 'more',
      title: t('Actions'),
      isTitleHidden: true,
      cell: (account) => (
        <Menu actions={actionsOf([account])}>
          <IconButton label={t('More options for {login}', { login: account.login })} tabIndex={-1}>
            <EllipsisVertical />
          </IconButton>
        </Menu>
      ),
    },
  ];
}

function State(account: AccountLine) {
  const { state, signed_in } = account;
  const shown = isPending(account) ? 'pending' : state === 'active' && !signed_in ? 'new' : state;
  return <span className={`account-state account-${shown}`}>{STATES[shown]}</span>;
}

function Person(account: AccountLine) {
  const { login, name, email, is_email_confirmed, invited_by, state } = account;
  const address = is_email_confirmed ? email : t('{email} (not confirmed)', { email });
  const inviter = invited_by && t('invited by {inviter}', { inviter: invited_by });
  const more = [name && login, email && email !== login && address, inviter, account.is_guest && t('guest')]
    .filter(Boolean)
    .join(' · ');
  return (
    <span className="person">
      <span className="avatar" aria-hidden>
        {initialOf(name || login)}
      </span>
      <span className="person-text">
        <Name>{name || login}</Name>
        {more && <span className="soft">{more}</span>}
      </span>
      {(state !== 'active' || isPending(account)) && <State {...account} />}
    </span>
  );
}
