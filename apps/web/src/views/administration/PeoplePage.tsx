import { FileUp, UserPlus, Users } from 'lucide-react';
import { useMemo, useState } from 'react';
import type { PersonLine } from '../../api/schema';
import { goTo } from '../../places/router';
import { NO_SELECTION, type Selection } from '../../state/selection';
import { Button } from '../../ui/Button';
import { Choice } from '../../ui/Field';
import { Grid } from '../../ui/grid/Grid';
import { Empty } from '../../ui/States';
import { counted, t } from '../../words/words';
import { SelectionBar } from '../files/SelectionBar';
import { accountColumns } from './accountColumns';
import { AccountDialog, type AccountDialogRequest } from './AccountDialog';
import { viewOfAccounts } from './accountViews';
import { ImportDialog } from './import/ImportDialog';
import { QueryResult } from './QueryResult';
import { NewPerson } from './NewPerson';
import { isPending, sortAccounts, type AccountOrder } from './order';
import { Search } from './Search';
import { useAccounts } from './useAccounts';
import { useAccountActions } from './useAccountActions';
import { useSettled } from './useSettled';
import './people.css';

/** So many accounts are loaded without a request for more. */
const LOAD_COUNT = 250;
/** The server filters by no state and has one order. For any other, the page needs all the accounts. */
const WHOLE_LOAD_COUNT = 5000;

const STATES = [
  ['present', t('All except deleted')],
  ['active', t('Active')],
  ['guests', t('Guests')],
  ['pending', t('Invitation pending')],
  ['disabled', t('Disabled')],
  ['deleted', t('Deleted')],
] as const;
type StateFilter = (typeof STATES)[number][0];

/** The account list page. */
export function PeoplePage() {
  const [wanted, setWanted] = useState(LOAD_COUNT);
  const [search, setSearch] = useState('');
  const [stateFilter, setStateFilter] = useState<StateFilter>('present');
  const [order, setOrder] = useState<AccountOrder>({ by: 'person', isDescending: false });
  const [selection, select] = useState<Selection>(NO_SELECTION);
  const [dialog, openDialog] = useState<AccountDialogRequest>();
  const [adding, setAdding] = useState<'one' | 'list'>();
  const actionsOf = useAccountActions(openDialog);

  const guests = stateFilter === 'guests';
  const isAsSent = (guests || stateFilter === 'present') && order.by === 'person' && !order.isDescending;
  const { accounts, isLoadingMore, isComplete, query } = useAccounts(
    { kind: 'person', q: useSettled(search), guests },
    isAsSent ? wanted : Math.max(wanted, WHOLE_LOAD_COUNT),
  );
  const rows = useMemo(
    () => sortAccounts(accounts?.filter((account) => isIn(stateFilter, account)) ?? [], order),
    [accounts, stateFilter, order],
  );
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
        <Button onClick={() => setAdding('list')}>
          <FileUp aria-hidden />
          {t('Import')}
        </Button>
        <Button variant="main" onClick={() => setAdding('one')}>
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
                {isComplete
                  ? t('Search for the start of a name, a username or an address.')
                  : t('Some accounts have not been loaded yet.')}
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
                onOpen={({ login }) => goTo(viewOfAccounts('person', login))}
                actions={actionsOf(chosen)}
                scrollKey="people"
              />
            )}
          </>
        )}
      </QueryResult>
      {adding === 'one' && <NewPerson onClose={() => setAdding(undefined)} />}
      {adding === 'list' && <ImportDialog onClose={() => setAdding(undefined)} />}
      {dialog && <AccountDialog dialog={dialog} onClose={() => openDialog(undefined)} />}
    </div>
  );
}

function isIn(filter: StateFilter, account: PersonLine): boolean {
  if (filter === 'present' || filter === 'guests') return account.state !== 'deleted';
  return filter === (isPending(account) ? 'pending' : account.state);
}

function loginOf({ login }: PersonLine): string {
  return login;
}
