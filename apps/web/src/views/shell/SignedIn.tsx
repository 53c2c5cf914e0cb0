import { useState, type ReactNode } from 'react';
import { SessionContext, useSessionQuery } from '../../state/session';
import { Failed, Loading } from '../../ui/States';
import { laterView } from '../later';
import { ChoosePassword } from '../sign-in/ChoosePassword';
import { SignIn } from '../sign-in/SignIn';
import { SignInAgain } from '../sign-in/SignInAgain';

const RequireCodes = laterView('RequireCodes');

/** Shows a page that needs an account. The URL is preserved during sign-in, which `note` explains. */
export function SignedIn({ note, children }: { note?: string | undefined; children: ReactNode }) {
  const { data: session, error, refetch } = useSessionQuery();
  // Keep the temporary password for the change that follows.
  const [typed, setTyped] = useState('');
  const [isEnrolling, setEnrolling] = useState(false);
  if (session === undefined) return error ? <Failed error={error} onRetry={refetch} /> : <Loading />;
  if (session === null) return <SignIn note={note} onSignedIn={setTyped} />;
  if (session.is_temporary) return <ChoosePassword old={typed} hasName={session.name !== ''} />;
  return (
    <SessionContext key={session.login} value={session}>
      {session.needs_codes || isEnrolling ? (
        <RequireCodes isEnrolling={isEnrolling} onEnrolling={setEnrolling} />
      ) : (
        children
      )}
      {session.isExpired && <SignInAgain lacksCodes={session.lacksCodes} onSignedIn={setTyped} />}
    </SessionContext>
  );
}
