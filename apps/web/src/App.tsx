import { useEffect, useState } from 'react';
import { useView } from './places/router';
import { SessionContext, useSessionQuery } from './state/session';
import { Failed, Loading } from './ui/States';
import { LinkPage } from './views/link/LinkPage';
import { Shell } from './views/shell/Shell';
import { ChoosePassword } from './views/sign-in/ChoosePassword';
import { Join } from './views/sign-in/Join';
import { SignIn } from './views/sign-in/SignIn';
import { SignInAgain } from './views/sign-in/SignInAgain';
import { t } from './words/words';

export function App() {
  const view = useView();
  const isPlace = view.view === 'folder' || view.view === 'preview';
  if (isPlace && view.place.link !== undefined) {
    return (
      <LinkPage
        key={view.place.link}
        token={view.place.link}
        place={view.place}
        isOpen={view.view === 'preview'}
      />
    );
  }
  if (view.view === 'join') return <Join />;
  return <SignedIn />;
}

/** The views that need an account. The URL is preserved during sign-in. */
function SignedIn() {
  const { data: session, error, refetch } = useSessionQuery();
  // Keep the temporary password for the change that follows.
  const [typed, setTyped] = useState('');
  useEffect(() => {
    if (session === null) document.title = `${t('Sign in')} – CloudSync`;
  }, [session]);
  if (session === undefined) return error ? <Failed error={error} onRetry={refetch} /> : <Loading />;
  if (session === null) return <SignIn onSignedIn={setTyped} />;
  if (session.is_temporary) return <ChoosePassword old={typed} hasName={session.name !== ''} />;
  return (
    <SessionContext value={session}>
      <Shell key={session.login} />
      {session.isExpired && <SignInAgain onSignedIn={setTyped} />}
    </SessionContext>
  );
}
