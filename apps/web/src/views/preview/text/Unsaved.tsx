import { quoted } from '../../../text/text';
import { Button } from '../../../ui/Button';
import { Dialog } from '../../../ui/Dialog';
import { t } from '../../../words/words';

interface Props {
  name: string;
  onClose: () => void;
  onDiscard: () => void;
  onSave: () => void;
}

/** Asks whether to save or discard changes before leaving. */
export function Unsaved({ name, onClose, onDiscard, onSave }: Props) {
  return (
    <Dialog title={t('Save your changes to {name}?', { name: quoted(name) })} onClose={onClose}>
      <div className="dialog-footer">
        <Button onClick={onDiscard}>{t('Discard changes')}</Button>
        <Button variant="main" data-first onClick={onSave}>
          {t('Save')}
        </Button>
      </div>
    </Dialog>
  );
}
