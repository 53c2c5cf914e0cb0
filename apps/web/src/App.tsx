import { useView } from './places/router';
import { ApproveDevice } from './views/desktop/ApproveDevice';
import { LinkPage } from './views/link/LinkPage';
import { Shell } from './views/shell/Shell';
import { SignedIn } from './views/shell/SignedIn';
import { ConfirmEmail } from './views/sign-in/ConfirmEmail';
import { Join } from './views/sign-in/Join';
import { Reset } from './views/sign-in/Reset';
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
  if (view.view === 'reset') return <Reset />;
  if (view.view === 'device') {
    return (
      <SignedIn note={t('Sign in to connect your device.')}>
        <ApproveDevice code={view.code} />
      </SignedIn>
    );
  }
  return <SignedIn>{view.view === 'confirm' ? <ConfirmEmail /> : <Shell />}</SignedIn>;
}
