import { useQuery } from '@tanstack/react-query';
import { Circle, CircleCheck, KeyRound, X } from 'lucide-react';
import { useId, type ReactNode } from 'react';
import { fetchProtection } from '../../api/administration';
import { fetchAccounts } from '../../api/organisation';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { useSite } from '../../state/site';
import { IconButton } from '../../ui/Button';
import { t } from '../../words/words';
import './checklist.css';

/** An administrator's first steps. A step is ticked only if the server shows that it is done. */
export function Checklist({ onDismiss }: { onDismiss: () => void }) {
  const id = useId();
  const { can_send_mail } = useSite();
  const accounts = useQuery({
    queryKey: keys.firstAccounts,
    queryFn: () => fetchAccounts({ kind: 'person' }),
  });
  // Measuring the protection asks every partition.
  const protection = useQuery({
    queryKey: keys.protection,
    queryFn: fetchProtection,
    staleTime: 60_000,
  }).data;
  const members =
    accounts.data?.people.filter(({ state, is_guest }) => state === 'active' && !is_guest) ?? [];
  const hasArchive = typeof protection?.archive === 'string';
  return (
    <section className="checklist" aria-labelledby={id}>
      <header>
        <h2 id={id}>{t('First steps')}</h2>
        <IconButton label={t('Hide the first steps')} onClick={onDismiss}>
          <X />
        </IconButton>
      </header>
      <ul>
        <Step title={t('Add people')} isDone={members.length > 1}>
          <ViewLink to={{ view: 'administration', page: 'people' }}>
            {t('Create accounts or import a list')}
          </ViewLink>
        </Step>
        <Step title={t('Set up email')} isDone={can_send_mail}>
          {t('For welcomes and forgotten passwords. In the configuration:')} <code>[mail]</code>,{' '}
          <code>web.address</code>
        </Step>
        <Step title={t('Set up the archive')} isDone={hasArchive && protection.content_lag_ms !== null}>
          {hasArchive ? (
            t('No full copy yet')
          ) : (
            <>
              {t('A continuous copy in another place:')} <code>cloudsync admin archive set</code>
            </>
          )}
        </Step>
        <Step title={t('Keep a copy of the key')} isDone={undefined}>
          {t('Without it, nothing can be decrypted. Only you can tell whether you have one:')}{' '}
          <code>keys/cluster.key</code>
        </Step>
      </ul>
    </section>
  );
}

interface StepProps {
  title: string;
  /** `undefined` for a step that the server cannot check. */
  isDone: boolean | undefined;
  children: ReactNode;
}

function Step({ title, isDone, children }: StepProps) {
  const Icon = isDone === undefined ? KeyRound : isDone ? CircleCheck : Circle;
  return (
    <li data-done={isDone || undefined}>
      <Icon aria-hidden />
      <strong>{title}</strong>
      <p className="soft">{isDone ? t('Done') : children}</p>
    </li>
  );
}
