import { CloudOff } from 'lucide-react';
import { useIsLost } from '../../live/useNews';
import { t } from '../../words/words';

/** A banner shown while live updates are disconnected. */
export function LostLine() {
  return (
    <div role="status">
      {useIsLost() && (
        <p className="lost-line">
          <CloudOff aria-hidden />
          {t('Not connected. Changes will appear once the connection is restored.')}
        </p>
      )}
    </div>
  );
}
