import { useQuestion } from '../state/questions';
import { t } from '../words/words';
import { Button } from './Button';
import { Dialog } from './Dialog';

/** Asks the question that is open, if any. */
export function Confirmation() {
  const question = useQuestion();
  if (question === undefined) return null;
  const { title, text, submit, isHarmless, answer } = question;
  return (
    <Dialog title={title} onClose={() => answer(false)}>
      <p>{text}</p>
      <div className="dialog-footer">
        <Button onClick={() => answer(false)} data-first>
          {t('Cancel')}
        </Button>
        <Button variant={isHarmless ? 'main' : 'danger'} onClick={() => answer(true)}>
          {submit}
        </Button>
      </div>
    </Dialog>
  );
}
