import { QueryClientProvider } from '@tanstack/react-query';
import { StrictMode } from 'react';
import { createRoot } from 'react-dom/client';
import { App } from './App';
import { createClient } from './state/client';
import { registerServiceWorker } from './state/offline';
import { saveNotificationTexts } from './state/push';
import { ErrorBoundary } from './ui/ErrorBoundary';

export function start() {
  registerServiceWorker();
  // The language may have changed. If storage is unavailable, the previous texts remain in use.
  saveNotificationTexts().catch(() => undefined);
  const root = document.getElementById('root');
  if (root === null) throw new Error('index.html has no root');
  createRoot(root).render(
    <StrictMode>
      <ErrorBoundary>
        <QueryClientProvider client={createClient()}>
          <App />
        </QueryClientProvider>
      </ErrorBoundary>
    </StrictMode>,
  );
}
