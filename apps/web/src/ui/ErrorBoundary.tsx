import { Component, type ReactNode } from 'react';
import { Button } from './Button';
import { Failed } from './States';
import { t } from '../words/words';

const RELOADED_KEY = 'cloudsync.reloaded';
const RELOAD_PAUSE_MS = 60_000;

/** The last failure to load a part of the app. */
let missingPart: unknown;
addEventListener('vite:preloadError', ({ payload }) => (missingPart = payload));

/** An error boundary that shows the error instead of a blank page. */
export class ErrorBoundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
  }

  /** A page from before an upgrade asks for parts that the server no longer has. */
  override componentDidCatch(error: unknown) {
    const isRepeated = Date.now() - Number(sessionStorage.getItem(RELOADED_KEY)) < RELOAD_PAUSE_MS;
    if (error !== missingPart || isRepeated) return;
    sessionStorage.setItem(RELOADED_KEY, String(Date.now()));
    location.reload();
  }

  override render() {
    if (this.state.error === undefined) return this.props.children;
    return (
      <main>
        <Failed error={this.state.error} />
        <div className="state">
          <Button variant="main" onClick={() => location.reload()}>
            {t('Reload page')}
          </Button>
        </div>
      </main>
    );
  }
}
