import { useQueryClient } from '@tanstack/react-query';
import { lazy, Suspense, useEffect } from 'react';
import { API } from '../../api/request';
import { LiveContext, useLiveConnection } from '../../live/useWatch';
import { HOME, isSame, parentOf } from '../../places/place';
import { useView } from '../../places/router';
import type { View } from '../../places/address';
import { useIsDrawn } from '../../state/drawn';
import { keys } from '../../state/keys';
import { useList } from '../../state/listed';
import { useStoredMarks } from '../../state/marks';
import { useSession } from '../../state/session';
import { Loading } from '../../ui/States';
import { UploadsContext, useNewUploads } from '../../upload/useUploads';
import { useMentionNotices } from '../comments/useMentionNotices';
import { FolderView } from '../files/FolderView';
import { useChecklist } from '../first-start/useChecklist';
import { KeptUpdates } from '../kept/KeptUpdates';
import { useInterruptedBackup } from '../photos/useInterruptedBackup';
import { PreviewView } from '../preview/lazy';
import { PaletteKey } from '../palette/Palette';
import { Alarms } from '../rewind/Alarms';
import { useSearchKey } from '../search/useSearchKey';
import { UploadPanel } from '../uploads/UploadPanel';
import { SigningOut } from '../sign-in/SigningOut';
import { Incoming } from './Incoming';
import { ItemView } from './ItemView';
import { OfflineBanner } from './OfflineBanner';
import { Nothing } from './Nothing';
import { Sidebar } from './Sidebar';
import { UnsentEdits } from './UnsentEdits';
import { useVisits } from './useVisits';
import { laterView } from '../later';
import './shell.css';

const AccountView = laterView('AccountView');
const BucketView = laterView('BucketView');
const Checklist = laterView('Checklist', null);
const ConflictsView = laterView('ConflictsView');
const DesktopView = laterView('DesktopView');
const InboxView = laterView('InboxView');
const KeptView = laterView('KeptView');
const LinksView = laterView('LinksView');
const MarksView = laterView('MarksView');
const PhotosView = laterView('PhotosView');
const SearchView = laterView('SearchView');
const SharedView = laterView('SharedView');
const TrashView = laterView('TrashView');
const VersionsView = laterView('VersionsView');

// These views load on first use.
const PastView = lazy(() => import('../history/PastView'));
const AdministrationView = lazy(() => import('../administration/AdministrationView'));

/** The signed-in layout: persistent navigation around the routed view. */
export function Shell() {
  const client = useQueryClient();
  const live = useLiveConnection(API, () => void client.invalidateQueries({ queryKey: keys.session }));
  const isDrawn = useIsDrawn();
  useStrayDrops();
  const view = useView();
  const list = useList(view);
  useVisits(view);
  useSearchKey(view);
  const [hasChecklist, dismissChecklist] = useChecklist();
  const isAtHome = view.view === 'folder' && isSame(view.place, HOME);
  return (
    <LiveContext value={live}>
      <UploadsContext value={useNewUploads()}>
        <div className="shell">
          {isDrawn ? <Sidebar view={view} /> : <aside className="sidebar" />}
          <main className="shell-main">
            <OfflineBanner />
            {isDrawn && <Alarms />}
            {hasChecklist && isAtHome && <Checklist onDismiss={dismissChecklist} />}
            <Suspense fallback={<Loading />}>
              <CurrentView view={list ?? view} />
            </Suspense>
          </main>
          {view.view === 'preview' && <PreviewView place={view.place} list={list} />}
          <PaletteKey />
          {isDrawn && <Background />}
          <SigningOut />
        </div>
      </UploadsContext>
    </LiveContext>
  );
}

/** What goes on whichever view is shown. */
function Background() {
  const { login } = useSession();
  useStoredMarks();
  useMentionNotices();
  useInterruptedBackup();
  return (
    <>
      <UploadPanel />
      <Incoming />
      <KeptUpdates />
      <UnsentEdits owner={login} />
    </>
  );
}

function CurrentView({ view }: { view: View }) {
  switch (view.view) {
    case 'folder':
      return <FolderView place={view.place} />;
    case 'preview': // The folder stays mounted beneath the preview.
      return <FolderView place={parentOf(view.place)} />;
    case 'item':
      return <ItemView {...view} />;
    case 'versions':
      return <VersionsView id={view.id} />;
    case 'past':
      return <PastView place={view.place} time={view.time} />;
    case 'administration':
      return <AdministrationView page={view.page} login={view.login} />;
    case 'search':
      return <SearchView terms={view.terms} folder={view.folder} />;
    case 'photos':
      return (
        <PhotosView
          key={`${view.folder.ns ?? ''}:${view.folder.path}`}
          folder={view.folder}
          shown={view.shown}
        />
      );
    case 'offline':
      return <KeptView />;
    case 'favourites':
    case 'recent':
      return <MarksView key={view.view} kind={view.view} />;
    case 'shared':
      return <SharedView />;
    case 'bucket':
      return <BucketView name={view.name} prefix={view.prefix} />;
    case 'inbox':
      return <InboxView />;
    case 'links':
      return <LinksView />;
    case 'trash':
      return <TrashView key={view.place.ns} tree={view.place} />;
    case 'conflicts':
      return <ConflictsView />;
    case 'account':
      return <AccountView />;
    case 'desktop':
      return <DesktopView />;
    case 'join': // These have pages of their own.
    case 'reset':
    case 'confirm':
    case 'device':
    case 'nothing':
      return <Nothing />;
  }
}

/** Stops the browser from navigating to a file dropped outside the list. */
export function useStrayDrops() {
  useEffect(() => {
    const ignore = (event: DragEvent) => event.preventDefault();
    const types = ['dragenter', 'dragover', 'drop'] as const;
    for (const type of types) window.addEventListener(type, ignore);
    return () => types.forEach((type) => window.removeEventListener(type, ignore));
  }, []);
}
