import { useMutation, useQuery } from '@tanstack/react-query';
import { Problem } from '../../api/problem';
import { keys } from '../../state/keys';
import { fetchPushState, turnOffPush, turnOnPush, type PushState } from '../../state/push';
import { Button } from '../../ui/Button';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Section } from './Section';

const STATUS_TEXTS: Record<PushState['status'], string> = {
  on: t('Notifications are on in this browser.'),
  off: t('Notifications are off in this browser.'),
  blocked: t('Notifications are blocked. Allow them for this site in your browser settings.'),
  disabled: t('Your administrator has turned notifications off.'),
  unsupported: t(
    'This browser cannot receive notifications here. They require HTTPS; on an iPhone or iPad, add CloudSync to the Home Screen first.',
  ),
};

/** Turns push notifications on or off for this browser. */
export function Notifications() {
  const {
    data: state,
    error,
    isPending,
    refetch,
  } = useQuery({ queryKey: keys.push, queryFn: fetchPushState });
  const toggle = useMutation({
    mutationFn: (from: PushState) => (from.status === 'off' ? turnOnPush(from.serverKey) : turnOffPush()),
    onSettled: () => refetch(),
  });
  return (
    <Section
      title={t('Notifications')}
      note={t(
        'Get notified when someone shares a folder with you or changes one, even while CloudSync is closed.',
      )}
    >
      {isPending && <Loading />}
      {error && !state && <Failed error={error} onRetry={refetch} />}
      {state && <p aria-live="polite">{STATUS_TEXTS[state.status]}</p>}
      <ProblemLine error={toggle.error && explain(toggle.error)} />
      {(state?.status === 'on' || state?.status === 'off') && (
        <Button onClick={() => toggle.mutate(state)} disabled={toggle.isPending}>
          {state.status === 'on' ? t('Turn notifications off') : t('Turn notifications on')}
        </Button>
      )}
    </Section>
  );
}

function explain(error: Error): Error {
  if (!(error instanceof Problem))
    return new Error(
      t('Your browser could not register with its push service. Check your connection and browser settings.'),
    );
  return error.code === 'conflict'
    ? new Error(t('Notifications are on in too many browsers. Sign out of one first.'))
    : error;
}
