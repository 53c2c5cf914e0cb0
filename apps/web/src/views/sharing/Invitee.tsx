import { useMutation } from '@tanstack/react-query';
import { UserPlus } from 'lucide-react';
import { invite } from '../../api/sharing';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { NewAddress } from './NewAddress';

interface Props {
  email: string;
  /** Called once the account exists. */
  onInvited: (login: string) => Promise<unknown>;
}

/** An invitee who has no account yet. */
export function Invitee({ email, onInvited }: Props) {
  const invitation = useMutation({
    mutationFn: async () => {
      const invited = await invite(email);
      await onInvited(invited.login);
      return invited;
    },
  });
  if (invitation.data?.is_sent) {
    return <p role="status">{t('An invitation is on its way to {email}.', { email })}</p>;
  }
  if (invitation.data !== undefined) {
    return <NewAddress label={t('Send this to {email}', { email })} address={invitation.data.url} />;
  }
  return (
    <div className="stranger">
      <span>{t('{email} does not have an account.', { email })}</span>
      <Button disabled={invitation.isPending} onClick={() => invitation.mutate()}>
        <UserPlus aria-hidden />
        {t('Invite')}
      </Button>
      <ProblemLine error={invitation.error} />
    </div>
  );
}
