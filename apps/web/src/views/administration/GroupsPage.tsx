import { useQuery } from '@tanstack/react-query';
import { ChevronRight, UsersRound } from 'lucide-react';
import { useState } from 'react';
import { fetchGroups } from '../../api/administration';
import type { Group } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { Empty } from '../../ui/States';
import { counted, t } from '../../words/words';
import { QueryResult } from './QueryResult';
import { GroupDialog } from './GroupDialog';
import { NewGroup } from './NewGroup';
import { Search } from './Search';
import { matchesSearch } from './search';
import './groups.css';

/** Members of this group can access these pages. */
const ADMINISTRATORS = 'cloudsync-administrators';

/** The group list page. */
export function GroupsPage() {
  const groups = useQuery({ queryKey: keys.groups, queryFn: fetchGroups });
  const [search, setSearch] = useState('');
  const [opened, open] = useState<string>();
  const [isCreating, setCreating] = useState(false);
  return (
    <div className="administration-page">
      <div className="people-tools groups-tools">
        <Search label={t('Search groups')} value={search} onChange={setSearch} />
        <Button variant="main" onClick={() => setCreating(true)}>
          <UsersRound aria-hidden />
          {t('New group')}
        </Button>
      </div>
      <QueryResult query={groups}>
        {(all) => (
          <Groups
            groups={all.filter(({ name, label }) => matchesSearch(search, [name, label]))}
            onOpen={open}
          />
        )}
      </QueryResult>
      {isCreating && <NewGroup onClose={() => setCreating(false)} onCreated={open} />}
      {opened !== undefined && <GroupDialog group={opened} onClose={() => open(undefined)} />}
    </div>
  );
}

function Groups({ groups, onOpen }: { groups: Group[]; onOpen: (name: string) => void }) {
  if (groups.length === 0) {
    return (
      <Empty icon={<UsersRound />} title={t('No groups found')}>
        {t('Share a folder with a group to give all its members access.')}
      </Empty>
    );
  }
  return (
    <ul className="groups" aria-label={t('Groups')}>
      {groups.map(({ name, label, members, created }) => (
        <li key={name}>
          <button type="button" onClick={() => onOpen(name)}>
            <span className="avatar" aria-hidden>
              <UsersRound />
            </span>
            <span className="rows-text">
              <strong>
                <Name>{label}</Name>
              </strong>
              <span className="soft">
                {counted(members, 'member')} ·{' '}
                {name === ADMINISTRATORS
                  ? t('full admin access')
                  : t('since {time}', { time: formatTime(created) })}
              </span>
            </span>
            <ChevronRight aria-hidden />
          </button>
        </li>
      ))}
    </ul>
  );
}
