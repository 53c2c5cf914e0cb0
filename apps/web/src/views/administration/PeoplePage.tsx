import { UserPlus, Users } from 'lucide-react';
import { useDeferredValue, useMemo, useState } from 'react';
import type { AccountLine } from '../../api/schema';
import { NO_SELECTION, type Selection } from '../../state/selection';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Grid } from '../../ui/grid/Grid';
import { Empty } from '../../ui/States';
import { counted, t } from '../../words/words';
import { SelectionBar } from '../files/SelectionBar';
import { accountColumns } from './accountColumns';
import { AccountDialog, type AccountDialogRequest } from './AccountDialog';
import { QueryResult } from './QueryResult';
import { NewPerson } from './NewPerson';
import { isPending, sortAccounts, type AccountOrder } from './order';
import { Search } from './Search';
import { matchesSearch } from './search';
import { LOAD_COUNT, useAccounts } from './useAccounts';
import { useAccountActions } from './useAccountActions';
import './people.css';

const STATES = [
  ['present', t('All except deleted')],
  ['active', t('Active')],
  ['pending', t('Invitation pending')],
  ['disabled', t('Disabled')],
  ['deleted', t('Deleted')],
] as const;
type StateFilter = (typeof STATES)[number][0];

/** The account list page. */
export function PeoplePage() {
  const [wanted, setWanted] = useState(LOAD_COUNT);
  const { accounts, isLoadingMore, isComplete, query } = useAccounts(wanted);
  const [search, setSearch] = useState('');
  const [stateFilter, setStateFilter] = useState<StateFilter>('present');
  const [order, setOrder] = useState<AccountOrder>({ by: 'person', isDescending: false });
  const [selection, select] = useState<Selection>(NO_SELECTION);
  const [dialog, openDialog] = useState<AccountDialogRequest>();
  const [isCreating, setCreating] = useState(false);
  const actionsOf = useAccountActions(openDialog);

  const searchText = useDeferredValue(search);
  const rows = useMemo(() => {
    const isShown = (account: AccountLine) =>
      isIn(stateFilter, account) && matchesSearch(searchText, [account.login, account.name, account.email]);
    return sortAccounts((accounts ?? []).filter(isShown), order);
  }, [accounts, searchText, stateFilter, order]);
  const chosen = rows.filter(({ login }) => selection.chosen.has(login));
  const orderBy = (by: string) =>
    setOrder((last) => ({ by, isDescending: last.by === by && !last.isDescending }));

  const loadMore = (count: number) => {
    setWanted(count + LOAD_COUNT);
    // Loading may have stopped after an error.
    void query.fetchNextPage();
  };

  return (
    <div className="people">
      <div className="people-tools">
        <Search label={t('Search people')} value={search} onChange={setSearch} />
        <Choice
          label={t('Status')}
          isLabelVisible={false}
          value={stateFilter}
          choices={STATES}
          onChoose={setStateFilter}
        />
        <Button variant="main" onClick={() => setCreating(true)}>
          <UserPlus aria-hidden />
          {t('New user')}
        </Button>
      </div>
      <QueryResult query={{ ...query, data: accounts, error: query.error }}>
        {(all) => (
          <>
            {chosen.length > 0 ? (
              <SelectionBar
                count={chosen.length}
                actions={actionsOf(chosen)}
                onClear={() => select(NO_SELECTION)}
              />
            ) : (
              <p className="people-count soft" role="status">
                {counted(rows.length, 'account')}
                {!isComplete && ` · ${t('{count} loaded so far', { count: all.length })}`}
                {!isComplete && !isLoadingMore && (
                  <Button variant="quiet" onClick={() => loadMore(all.length)}>
                    {t('Load more')}
                  </Button>
                )}
              </p>
            )}
            {rows.length === 0 ? (
              <Empty icon={<Users />} title={t('No people found')}>
                {isComplete ? t('Try a shorter search.') : t('Some accounts have not been loaded yet.')}
              </Empty>
            ) : (
              <Grid
                label={t('People')}
                className="people-grid"
                rows={rows}
                columns={accountColumns(actionsOf)}
                idOf={loginOf}
                textOf={loginOf}
                order={order}
                onOrder={orderBy}
                selection={selection}
                onSelect={select}
                onOpen={(account) => openDialog({ what: 'describe', account })}
                actions={actionsOf(chosen)}
                scrollKey="people"
              />
            )}
          </>
        )}
      </QueryResult>
      {isCreating && <NewPerson onClose={() => setCreating(false)} />}
      {dialog && <AccountDialog dialog={dialog} onClose={() => openDialog(undefined)} />}
    </div>
  );
}

function isIn(filter: StateFilter, account: AccountLine): boolean {
  if (filter === 'present') return account.state !== 'deleted';
  return filter === (isPending(account) ? 'pending' : account.state);
}

function loginOf({ login }: AccountLine): string {
  return login;
}
