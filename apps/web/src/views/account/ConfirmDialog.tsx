import type { ReactNode, SubmitEvent } from 'react';
import { Button } from '../../ui/Button';
import { Dialog } from '../../ui/Dialog';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';

interface Props {
  title: string;
  /** The confirm button's label. */
  submit: string;
  isDangerous?: boolean;
  isBusy: boolean;
  error: unknown;
  onSubmit: () => void;
  onClose: () => void;
  children: ReactNode;
}

/** A confirmation dialog. */
export function ConfirmDialog({
  title,
  submit,
  isDangerous = false,
  isBusy,
  error,
  onSubmit,
  onClose,
  children,
}: Props) {
  const send = (event: SubmitEvent) => {
    event.preventDefault();
    onSubmit();
  };
  return (
    <Dialog title={title} onClose={onClose}>
      <form className="dialog-page-form" onSubmit={send}>
        {children}
        <ProblemLine error={error} />
        <div className="dialog-footer">
          <Button onClick={onClose}>{t('Cancel')}</Button>
          <Button type="submit" variant={isDangerous ? 'danger' : 'main'} disabled={isBusy}>
            {submit}
          </Button>
        </div>
      </form>
    </Dialog>
  );
}
