import { IsRestoringProvider, QueryClientProvider } from '@tanstack/react-query';
import { StrictMode, type ReactNode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './App';
import { loadKeptItems } from './kept/items';
import { BASE } from './places/base';
import { quietly, showUncaughtErrors } from './state/act';
import { createClient } from './state/client';
import { useIsDrawn } from './state/drawn';
import type { LastSeen } from './state/last-seen';
import { registerServiceWorker } from './state/offline';
import { saveNotificationTexts } from './state/push';
import { followSignOut } from './state/session';
import { Confirmation } from './ui/Confirmation';
import { ErrorBoundary } from './ui/ErrorBoundary';
import { guardForeignFields } from './ui/Input';
import { Notices } from './ui/Notices';
import { TakenNameDialog } from './views/files/TakenNameDialog';
import { loadLaterViews } from './views/later';

/** By then the first screen has its data. */
const LATER_MS = 2000;

export function start(root: HTMLElement, lastSeen: LastSeen | undefined) {
  showUncaughtErrors();
  registerServiceWorker();
  loadKeptItems();
  guardForeignFields();
  // The language may have changed. If storage is unavailable, the previous texts remain in use.
  quietly(saveNotificationTexts());
  // A view that is opened reports a failure.
  setTimeout(() => quietly(loadLaterViews()), LATER_MS);
  const client = createClient(lastSeen);
  followSignOut(client);
  createRoot(root).render(
    <StrictMode>
      <ErrorBoundary>
        <QueryClientProvider client={client}>
          <ListFirst hasList={lastSeen?.home !== undefined && location.pathname === `${BASE}/files`}>
            <App />
          </ListFirst>
          <TakenNameDialog />
          <Confirmation />
          <Notices />
        </QueryClientProvider>
      </ErrorBoundary>
    </StrictMode>,
  );
}

/** If the start has a list to draw, no query is sent before that. */
function ListFirst({ hasList, children }: { hasList: boolean; children: ReactNode }) {
  return <IsRestoringProvider value={!useIsDrawn() && hasList}>{children}</IsRestoringProvider>;
}
