import { Component, type ReactNode } from 'react';
import { Button } from './Button';
import { Failed } from './States';
import { t } from '../words/words';

/** An error boundary that shows the error instead of a blank page. */
export class ErrorBoundary extends Component<{ children: ReactNode }, { error?: unknown }> {
  override state: { error?: unknown } = {};

  static getDerivedStateFromError(error: unknown) {
    return { error };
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
