import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { actOnDirectory, fetchDirectory } from '../../api/organisation';
import type { DirectoryAction, DirectoryState } from '../../api/schema';
import { BASE } from '../../places/base';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { confirm } from '../../state/questions';
import { formatFullTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Copyable } from '../account/Copyable';
import { SecretDialog } from '../account/NewKeyDetails';
import { Section } from '../account/Section';
import { NameList } from './NameList';
import { QueryResult } from './QueryResult';
import '../account/account.css';

const PERIOD = 10_000;

/** Where people and groups come from. */
export function DirectoryPage() {
  const directory = useQuery({ queryKey: keys.directory, queryFn: fetchDirectory, refetchInterval: PERIOD });
  return (
    <div className="administration-page account directory">
      <QueryResult query={directory}>
        {(state) => (
          <>
            {state.is_paused && <Removals isPaused />}
            <Ldap {...state} />
            <Scim />
            {!state.is_paused && <Removals isPaused={false} />}
          </>
        )}
      </QueryResult>
    </div>
  );
}

function useDirectoryAction(action: DirectoryAction['action'], onSuccess?: () => void) {
  const client = useQueryClient();
  return useMutation({
    mutationFn: () => actOnDirectory({ action }),
    onSuccess,
    onSettled: () => client.invalidateQueries({ queryKey: keys.directory }),
    gcTime: 0,
  });
}

/** One removal that is too large is refused without a pause, so they can be allowed at any time. */
function Removals({ isPaused }: { isPaused: boolean }) {
  const allow = useDirectoryAction('allow_removals', () =>
    notify(t('Removals are allowed for an hour. Import the list or read the directory again.')),
  );
  const ask = async () => {
    const question = {
      title: t('Allow removals for an hour?'),
      text: t(
        'Directories and lists can then disable any number of people. Check first that these people have really left.',
      ),
      submit: t('Allow removals'),
    };
    if (await confirm(question)) allow.mutate();
  };
  return (
    <Section
      title={isPaused ? t('Many people have left at once') : t('Mass removals')}
      note={t(
        'If many people leave at once, a directory suspends them and raises an alarm, and a list is refused. The limit is under “Rules”.',
      )}
    >
      {isPaused && (
        <p className="alike">
          {t(
            'More people have left in an hour than the rules expect. Those from a directory are suspended until it has them again. Those from a list can still sign in.',
          )}
        </p>
      )}
      <ProblemLine error={allow.error} />
      <Button disabled={allow.isPending} onClick={ask}>
        {t('Allow removals')}
      </Button>
    </Section>
  );
}

function Ldap({ server, applied, failure, summary, problems }: DirectoryState) {
  const read = useDirectoryAction('sync');
  return (
    <Section
      title={t('LDAP or Active Directory')}
      note={t('People and groups are read from it regularly. Whoever leaves it is disabled, never deleted.')}
    >
      {server === '' ? (
        <p>{t('Not set up. To connect one, add an [ldap] table to the configuration of every meta node.')}</p>
      ) : (
        <>
          <strong>
            <Name>{server}</Name>
          </strong>
          <p role="status">
            {applied === null
              ? t('It has not been read completely yet.')
              : t('Last read: {time} ({summary})', { time: formatFullTime(applied), summary })}
          </p>
          {failure !== null && (
            <p className="alike">{t('The last attempt failed: {failure}', { failure })}</p>
          )}
          <NameList title={t('These entries were left out:')} names={problems} />
          <ProblemLine error={read.error} />
          <Button disabled={read.isPending} onClick={() => read.mutate()}>
            {t('Read now')}
          </Button>
        </>
      )}
    </Section>
  );
}

function Scim() {
  const create = useDirectoryAction('scim_token');
  const token = create.data?.token;
  return (
    <Section
      title="SCIM"
      note={t(
        'An identity provider such as Entra ID or Okta sends changes as they happen. Give it this address and a token.',
      )}
    >
      <Copyable label={t('SCIM address')} text={`${location.origin}${BASE}/scim/v2`} />
      <ProblemLine error={create.error} />
      <Button disabled={create.isPending} onClick={() => create.mutate()}>
        {t('New SCIM token')}
      </Button>
      {token && (
        <SecretDialog title={t('Your new token')} onClose={() => create.reset()}>
          <Copyable label={t('Token')} text={token} />
        </SecretDialog>
      )}
    </Section>
  );
}
