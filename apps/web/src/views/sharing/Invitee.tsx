import { useMutation } from '@tanstack/react-query';
import { UserPlus } from 'lucide-react';
import { toProblem } from '../../api/problem';
import type { Invitation } from '../../api/schema';
import { invite } from '../../api/sharing';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { NewAddress } from './NewAddress';

interface Props {
  invitation: Invitation;
  /** Called once the account exists. */
  onInvited: (login: string) => Promise<unknown>;
}

/** An invitee who has no account yet. */
export function Invitee({ invitation, onInvited }: Props) {
  const { email } = invitation;
  const inviting = useMutation({
    mutationFn: async () => {
      const invited = await invite(invitation);
      // The invitation cannot be made again, so it must be shown even if sharing fails.
      return { ...invited, problem: await onInvited(invited.login).then(() => undefined, toProblem) };
    },
  });
  const { data, error } = inviting;
  if (data !== undefined) {
    return (
      <>
        {data.has_failed && (
          <p role="alert">{t('The email could not be sent. Send them the address yourself.')}</p>
        )}
        {data.is_sent ? (
          <p role="status">{t('An invitation is on its way to {email}.', { email })}</p>
        ) : (
          <NewAddress
            label={t('Send this to {email}', { email })}
            address={data.url}
            note={t('Copy it now. It will not be shown again.')}
          />
        )}
        <ProblemLine error={data.problem} />
      </>
    );
  }
  if (error && toProblem(error).code === 'exists')
    return <p role="alert">{t('{email} already belongs to an account. Find it by name.', { email })}</p>;
  return (
    <div className="stranger">
      <span>{t('{email} does not have an account.', { email })}</span>
      <Button disabled={inviting.isPending} onClick={() => inviting.mutate()}>
        <UserPlus aria-hidden />
        {t('Invite')}
      </Button>
      <ProblemLine error={error} />
    </div>
  );
}
