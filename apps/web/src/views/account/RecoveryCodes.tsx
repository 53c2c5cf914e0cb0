import { Download } from 'lucide-react';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { t } from '../../words/words';
import { Copyable } from './Copyable';
import { saveText } from './saveText';

/** Shows the recovery codes, which cannot be displayed again. */
export function RecoveryCodes({ codes, onClose }: { codes: string[]; onClose: () => void }) {
  const text = codes.join('\n');
  return (
    <Dialog title={t('2FA is on')} onClose={onClose}>
      <p>
        {t(
          'Keep these recovery codes somewhere you can reach without your phone. Each works once. They will not be shown again.',
        )}
      </p>
      <Copyable label={t('Recovery codes')} text={text} />
      <div className="dialog-footer">
        <Button onClick={() => saveText('cloudsync-recovery-codes.txt', 'text/plain', `${text}\n`)}>
          <Download aria-hidden />
          {t('Save as a file')}
        </Button>
        <Button variant="main" onClick={onClose}>
          {t('Done')}
        </Button>
      </div>
    </Dialog>
  );
}
