import { Bot, ChevronRight, FolderKanban, Plus } from 'lucide-react';
import { useState } from 'react';
import type { PersonLine } from '../../../api/schema';
import { ViewLink } from '../../../places/router';
import { Button } from '../../../ui/Button';
import { Name } from '../../../ui/Name';
import { Empty } from '../../../ui/States';
import { t } from '../../../words/words';
import { AccountAvatar } from '../AccountAvatar';
import { AccountState } from '../AccountState';
import { describeStorage, nameOfAccount } from '../accountText';
import { viewOfAccounts } from '../accountViews';
import { MorePages } from '../MorePages';
import { QueryResult } from '../QueryResult';
import { Search } from '../Search';
import { useAccounts } from '../useAccounts';
import { useSettled } from '../useSettled';
import { NewService } from './NewService';
import { NewTeam } from './NewTeam';
import '../groups.css';

const KINDS = {
  team: {
    search: t('Search team folders'),
    create: t('New team folder'),
    none: t('No team folders found'),
    purpose: t('A team folder belongs to the organisation, so it stays when people leave.'),
    icon: <FolderKanban />,
    New: NewTeam,
  },
  service: {
    search: t('Search service accounts'),
    create: t('New service account'),
    none: t('No service accounts found'),
    purpose: t(
      'A service account owns the keys and buckets of an application, so they stay when people leave.',
    ),
    icon: <Bot />,
    New: NewService,
  },
};

/** The accounts that nobody signs in to: team folders, or service accounts. */
export function OwnersPage({ kind }: { kind: keyof typeof KINDS }) {
  const { search: label, create, none, purpose, icon, New } = KINDS[kind];
  const [search, setSearch] = useState('');
  const [isCreating, setCreating] = useState(false);
  const { accounts, query } = useAccounts({ kind, q: useSettled(search) }, 0);
  return (
    <div className="administration-page">
      <div className="people-tools groups-tools">
        <Search label={label} value={search} onChange={setSearch} />
        <Button variant="main" onClick={() => setCreating(true)}>
          <Plus aria-hidden />
          {create}
        </Button>
      </div>
      <QueryResult query={{ ...query, data: accounts }}>
        {(all) =>
          all.length > 0 ? (
            <ul className="groups">
              {all.map((account) => (
                <Card key={account.login} account={account} />
              ))}
            </ul>
          ) : (
            <Empty icon={icon} title={none}>
              {purpose}
            </Empty>
          )
        }
      </QueryResult>
      <MorePages query={query} />
      {isCreating && <New onClose={() => setCreating(false)} />}
    </div>
  );
}

function Card({ account }: { account: PersonLine }) {
  return (
    <li>
      <ViewLink to={viewOfAccounts(account.kind, account.login)}>
        <AccountAvatar account={account} />
        <span className="rows-text">
          <strong>
            <Name>{nameOfAccount(account)}</Name>
          </strong>
          <span className="soft">{describeStorage(account)}</span>
        </span>
        {account.state !== 'active' && <AccountState account={account} />}
        <ChevronRight aria-hidden />
      </ViewLink>
    </li>
  );
}
