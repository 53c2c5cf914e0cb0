import { CloudOff } from 'lucide-react';
import { useIsDisconnected } from '../../live/useWatch';
import { t } from '../../words/words';

/** A banner shown while live updates are disconnected. */
export function OfflineBanner() {
  return (
    <div role="status">
      {useIsDisconnected() && (
        <p className="offline-banner">
          <CloudOff aria-hidden />
          {t('Not connected. Changes will appear once the connection is restored.')}
        </p>
      )}
    </div>
  );
}
