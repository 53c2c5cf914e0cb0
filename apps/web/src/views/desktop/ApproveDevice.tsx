import { useMutation, useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { answerApproval, fetchApproval } from '../../api/desktop';
import { Problem } from '../../api/problem';
import { HOME } from '../../places/place';
import { goTo, ViewLink } from '../../places/router';
import { act } from '../../state/act';
import { keys } from '../../state/keys';
import { useSession, useSignOut } from '../../state/session';
import { formatFullTime } from '../../text/text';
import { Button } from '../../ui/Button';
import { Field } from '../../ui/Field';
import { Name } from '../../ui/Name';
import { Failed, Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { ClosedGate, Gate } from '../sign-in/Gate';
import { SigningOut } from '../sign-in/SigningOut';
import { formatCode } from './code';
import './desktop.css';

/** The page that `cloudsync login` and the desktop app lead to. */
export function ApproveDevice({ code: given }: { code: string }) {
  const code = formatCode(given);
  return code === '' ? <EnterCode /> : <Approval key={code} code={code} />;
}

function EnterCode({ unknown }: { unknown?: string }) {
  const [typed, setTyped] = useState(unknown ?? '');
  const problem = t('No device is waiting with this code. Check it, or start again on the device.');
  return (
    <Gate
      title={t('Connect a device')}
      note={t('Enter the code that your device shows. It is valid for ten minutes.')}
      submit={t('Continue')}
      isBusy={false}
      error={unknown === undefined ? null : new Error(problem)}
      onSubmit={() => goTo({ view: 'device', code: formatCode(typed) })}
    >
      <Field
        label={t('Code')}
        value={typed}
        onChange={(event) => setTyped(event.target.value)}
        autoCapitalize="characters"
        spellCheck={false}
        autoFocus
        required
      />
    </Gate>
  );
}

const isUnknown = (error: unknown) => error instanceof Problem && error.code === 'not_found';

function Approval({ code }: { code: string }) {
  const { login, name } = useSession();
  const signOut = useSignOut();
  const { data, error, refetch } = useQuery({
    queryKey: keys.approval(code),
    queryFn: () => fetchApproval(code),
    staleTime: Infinity,
    gcTime: 0,
  });
  const answer = useMutation({ mutationFn: (approve: boolean) => answerApproval(code, approve) });
  if (answer.isSuccess) return <Answered isApproved={answer.variables} />;
  if (isUnknown(error) || isUnknown(answer.error)) return <EnterCode unknown={code} />;
  if (data === undefined) return error ? <Failed error={error} onRetry={refetch} /> : <Loading />;
  // Neither button has the focus or submits a form, so a stray Enter approves nothing.
  return (
    <ClosedGate title={t('Connect this device?')}>
      {data.shows_code && (
        <>
          <p className="soft">{t('Check that your device shows the same code.')}</p>
          <p className="approval-code">{code}</p>
        </>
      )}
      <dl className="approval-facts">
        <dt>{t('Device')}</dt>
        <dd>
          <Name>{data.device}</Name>
        </dd>
        <dt>{t('Network address')}</dt>
        <dd>{data.address}</dd>
        <dt>{t('Asked at')}</dt>
        <dd>{formatFullTime(data.started)}</dd>
        <dt>{t('Account')}</dt>
        <dd>
          <Name>{name ? `${name} (${login})` : login}</Name>
        </dd>
      </dl>
      <p className="approval-warning">
        {t(
          'The device will be able to read and change all your files. Approve it only if you started this sign-in yourself. If somebody sent you this link or code, deny it.',
        )}
      </p>
      <ProblemLine error={answer.error} />
      <div className="approval-choices">
        <Button disabled={answer.isPending} onClick={() => answer.mutate(false)}>
          {t('Deny')}
        </Button>
        <Button variant="main" disabled={answer.isPending} onClick={() => answer.mutate(true)}>
          {t('Approve')}
        </Button>
      </div>
      <button type="button" className="gate-link" onClick={() => act(signOut)}>
        {t('Use another account')}
      </button>
      <SigningOut />
    </ClosedGate>
  );
}

function Answered({ isApproved }: { isApproved: boolean }) {
  return (
    <ClosedGate title={isApproved ? t('Device approved') : t('Device denied')}>
      <p role="status">
        {isApproved
          ? t('You can close this page and continue on the device. To sign it out later, go to your account.')
          : t('It has no access to your files. You can close this page.')}
      </p>
      <ViewLink to={{ view: 'folder', place: HOME }}>{t('Go to your files')}</ViewLink>
    </ClosedGate>
  );
}
