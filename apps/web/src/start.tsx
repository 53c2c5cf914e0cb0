import { QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './App';
import { loadKeptItems } from './kept/items';
import { createClient } from './state/client';
import type { LastSeen } from './state/last-seen';
import { registerServiceWorker } from './state/offline';
import { saveNotificationTexts } from './state/push';
import { ErrorBoundary } from './ui/ErrorBoundary';
import { loadLaterViews } from './views/later';

/** By then the first screen has its data. */
const LATER_MS = 2000;

export function start(root: HTMLElement, lastSeen: LastSeen | undefined) {
  registerServiceWorker();
  loadKeptItems();
  // The language may have changed. If storage is unavailable, the previous texts remain in use.
  saveNotificationTexts().catch(() => undefined);
  // A view that is opened reports a failure.
  setTimeout(() => void loadLaterViews().catch(() => undefined), LATER_MS);
  createRoot(root).render(
    <StrictMode>
      <ErrorBoundary>
        <QueryClientProvider client={createClient(lastSeen)}>
          <App />
        </QueryClientProvider>
      </ErrorBoundary>
    </StrictMode>,
  );
}
