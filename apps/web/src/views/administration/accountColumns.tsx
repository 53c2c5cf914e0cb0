import { EllipsisVertical } from 'lucide-react';
import type { PersonLine } from '../../api/schema';
import { ViewLink } from '../../places/router';
import { formatFullTime, formatSize, formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import type { Column } from '../../ui/grid/Grid';
import { Menu, type Action } from '../../ui/Menu';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';
import { AccountAvatar } from './AccountAvatar';
import { AccountState } from './AccountState';
import { nameOfAccount, notesOnAccount } from './accountText';
import { viewOfAccounts } from './accountViews';
import { isPending } from './order';

export function accountColumns(actionsOf: (accounts: PersonLine[]) => Action[]): Column<PersonLine>[] {
  return [
    {
      key: 'person',
      title: t('Person'),
      isSortable: true,
      cell: (account) => <Person account={account} />,
    },
    {
      key: 'state',
      title: t('Status'),
      isSortable: true,
      cell: (account) => <AccountState account={account} />,
    },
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
          <IconButton label={t('More options for {login}', { login: account.user_name })} tabIndex={-1}>
            <EllipsisVertical />
          </IconButton>
        </Menu>
      ),
    },
  ];
}

function Person({ account }: { account: PersonLine }) {
  const notes = notesOnAccount(account);
  return (
    <span className="person">
      <AccountAvatar account={account} />
      <span className="person-text">
        <ViewLink to={viewOfAccounts('person', account.login)} tabIndex={-1}>
          <Name>{nameOfAccount(account)}</Name>
        </ViewLink>
        {notes && <span className="soft">{notes}</span>}
      </span>
      {(account.state !== 'active' || isPending(account)) && <AccountState account={account} />}
    </span>
  );
}
