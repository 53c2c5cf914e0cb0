import { useView } from './places/router';
import { LinkPage } from './views/link/LinkPage';
import { Shell } from './views/shell/Shell';
import { SignedIn } from './views/shell/SignedIn';
import { ConfirmEmail } from './views/sign-in/ConfirmEmail';
import { Join } from './views/sign-in/Join';
import { Reset } from './views/sign-in/Reset';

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
  return <SignedIn>{view.view === 'confirm' ? <ConfirmEmail /> : <Shell />}</SignedIn>;
}
