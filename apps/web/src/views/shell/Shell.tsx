import { useQueryClient } from '@tanstack/react-query';
import { lazy, Suspense, useEffect } from 'react';
import { API } from '../../api/request';
import { LiveContext, useLiveConnection } from '../../live/useWatch';
import { parentOf } from '../../places/place';
import { useView } from '../../places/router';
import type { View } from '../../places/address';
import { keys } from '../../state/keys';
import { useStoredMarks } from '../../state/marks';
import { useSession } from '../../state/session';
import { Confirmation } from '../../ui/Confirmation';
import { Notices } from '../../ui/Notices';
import { Loading } from '../../ui/States';
import { UploadsContext, useNewUploads } from '../../upload/useUploads';
import { AccountView } from '../account/AccountView';
import { useMentionNotices } from '../comments/useMentionNotices';
import { ConflictsView } from '../conflicts/ConflictsView';
import { DesktopView } from '../desktop/DesktopView';
import { FolderView } from '../files/FolderView';
import { VersionsView } from '../history/VersionsView';
import { PreviewView } from '../preview/lazy';
import { MarksView } from '../marks/MarksView';
import { PaletteKey } from '../palette/Palette';
import { Alarms } from '../rewind/Alarms';
import { SearchView } from '../search/SearchView';
import { useSearchKey } from '../search/useSearchKey';
import { LinksView } from '../sharing/LinksView';
import { SharedView } from '../sharing/SharedView';
import { TrashView } from '../trash/TrashView';
import { UploadPanel } from '../uploads/UploadPanel';
import { Incoming } from './Incoming';
import { ItemView } from './ItemView';
import { OfflineBanner } from './OfflineBanner';
import { Nothing } from './Nothing';
import { Sidebar } from './Sidebar';
import { UnsentEdits } from './UnsentEdits';
import { useVisits } from './useVisits';
import './shell.css';

// These views load on first use.
const PastView = lazy(() => import('../history/PastView'));
const AdministrationView = lazy(() => import('../administration/AdministrationView'));

/** The signed-in layout: persistent navigation around the routed view. */
export function Shell() {
  const client = useQueryClient();
  const live = useLiveConnection(API, () => void client.invalidateQueries({ queryKey: keys.session }));
  const { login } = useSession();
  useStrayDrops();
  const view = useView();
  useVisits(view);
  useStoredMarks();
  useMentionNotices();
  useSearchKey(view);
  return (
    <LiveContext value={live}>
      <UploadsContext value={useNewUploads()}>
        <div className="shell">
          <Sidebar view={view} />
          <main className="shell-main">
            <OfflineBanner />
            <Alarms />
            <Suspense fallback={<Loading />}>
              <CurrentView view={view} />
            </Suspense>
          </main>
          {view.view === 'preview' && <PreviewView place={view.place} />}
          <UploadPanel />
          <PaletteKey />
          <Incoming />
          <UnsentEdits owner={login} />
          <Confirmation />
          <Notices />
        </div>
      </UploadsContext>
    </LiveContext>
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
      return <AdministrationView page={view.page} />;
    case 'search':
      return <SearchView terms={view.terms} folder={view.folder} />;
    case 'favourites':
    case 'recent':
      return <MarksView key={view.view} kind={view.view} />;
    case 'shared':
      return <SharedView />;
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
    window.addEventListener('dragover', ignore);
    window.addEventListener('drop', ignore);
    return () => {
      window.removeEventListener('dragover', ignore);
      window.removeEventListener('drop', ignore);
    };
  }, []);
}
