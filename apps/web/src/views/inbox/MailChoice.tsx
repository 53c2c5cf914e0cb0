import { useMutation, useQueryClient } from '@tanstack/react-query';
import { changeInbox } from '../../api/inbox';
import type { MailSetting } from '../../api/schema';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { useSession } from '../../state/session';
import { useSite } from '../../state/site';
import { Choice } from '../../ui/Field';
import { t } from '../../words/words';

const CHOICES = [
  ['each', t('For each item')],
  ['daily', t('Once a day')],
  ['never', t('Never, except for alarms')],
] as const;

/** How the user is told by email, where the server sends any. */
export function MailChoice({ saved }: { saved: MailSetting }) {
  const client = useQueryClient();
  const { is_email_confirmed } = useSession();
  const { can_send_mail } = useSite();
  const choose = useMutation({
    mutationFn: (mail: MailSetting) => changeInbox({ mail }),
    onError: notifyProblem,
    onSettled: () => client.invalidateQueries({ queryKey: keys.inbox }),
  });
  if (!can_send_mail) return null;
  if (!is_email_confirmed)
    return <p className="field-note">{t('To get emails, confirm your address under “Account”.')}</p>;
  return (
    <Choice
      label={t('Email me')}
      value={choose.isPending ? choose.variables : saved}
      choices={CHOICES}
      onChoose={(mail) => choose.mutate(mail)}
    />
  );
}
