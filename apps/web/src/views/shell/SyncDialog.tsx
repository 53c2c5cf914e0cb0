import { useSession } from '../../state/session';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { Copyable } from '../account/Copyable';

/** How to get the user's files onto their computer. */
export function SyncDialog({ onClose }: { onClose: () => void }) {
  const { login } = useSession();
  return (
    <Dialog title={t('Sync with your computer')} onClose={onClose} isWide>
      <p>
        {t(
          'The program “cloudsync” keeps a folder on a Linux computer identical to your files, and works offline. Ask an administrator for the program and for the text that follows --cluster.',
        )}
      </p>
      <Copyable
        label={t('Terminal commands')}
        text={`cloudsync login ${login} --cluster …\ncloudsync sync ~/CloudSync`}
      />
    </Dialog>
  );
}
