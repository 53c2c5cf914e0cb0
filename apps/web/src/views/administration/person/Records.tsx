import { Scale } from 'lucide-react';
import type { PersonHold, PersonLine } from '../../../api/schema';
import { notify } from '../../../state/notices';
import { confirm } from '../../../state/questions';
import { useSession } from '../../../state/session';
import { formatTime, quoted } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { Name } from '../../../ui/Name';
import { ProblemLine } from '../../../ui/States';
import { t } from '../../../words/words';
import { Section } from '../../account/Section';
import type { SingleStep } from '../AccountDialog';
import { useAction } from './useAction';

interface Props {
  account: PersonLine;
  holds: readonly PersonHold[];
  onAsk: (step: SingleStep) => void;
}

/** What an administrator does about an account's data as a whole. */
export function Records({ account, holds, onAsk }: Props) {
  const isOwn = useSession().login === account.login;
  const lift = useAction(account.login, () => notify(t('The hold is lifted.')));
  const askToLift = async ({ name, reason }: PersonHold) => {
    const question = {
      title: t('Lift the hold {name}?', { name: quoted(reason) }),
      text: t('What only this hold has kept can then be deleted forever.'),
      submit: t('Lift'),
    };
    if (await confirm(question)) lift.mutate({ action: 'lift_hold', name });
  };
  return (
    <>
      <Section title={t('Legal holds')} note={t('While there is one, nothing here is deleted forever.')}>
        {holds.length > 0 && (
          <ul className="rows">
            {holds.map((hold) => (
              <li key={hold.name}>
                <Scale aria-hidden />
                <span className="rows-text">
                  <Name>{hold.reason}</Name>
                  <span className="soft">{t('since {time}', { time: formatTime(hold.since) })}</span>
                </span>
                <Button variant="quiet" disabled={lift.isPending} onClick={() => askToLift(hold)}>
                  {t('Lift')}
                </Button>
              </li>
            ))}
          </ul>
        )}
        <ProblemLine error={lift.error} />
        <Button onClick={() => onAsk('hold')}>{t('Place a hold…')}</Button>
      </Section>
      <Section title={t('Data')} note={t('Each of these is recorded in the audit log.')}>
        <div className="account-buttons">
          <Button onClick={() => onAsk('rewind')}>{t('Rewind…')}</Button>
          <Button onClick={() => onAsk('export')}>{t('Export…')}</Button>
          {!isOwn && (
            <Button className="person-erase" onClick={() => onAsk('erase')}>
              {t('Erase…')}
            </Button>
          )}
        </div>
      </Section>
    </>
  );
}
