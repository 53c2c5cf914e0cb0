import { useView } from './places/router';
import { Shell } from './views/shell/Shell';
import { SignedIn } from './views/shell/SignedIn';
import { t } from './words/words';
import { laterView } from './views/later';

const ApproveDevice = laterView('ApproveDevice');
const ConfirmEmail = laterView('ConfirmEmail');
const Join = laterView('Join');
const LinkPage = laterView('LinkPage');
const Reset = laterView('Reset');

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
