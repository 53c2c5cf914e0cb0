import { useEffect, useRef } from 'react';
import { Button } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { t } from '../../words/words';
import { Effects } from './Effects';
import { describeOutcome, type Run } from './useRewind';

interface Props {
  run: Run;
  isBusy: boolean;
  error: unknown;
  onUndo: (id: string) => void;
  onClose: () => void;
}

/** A rewind while it runs, and then its result. */
export function Progress({ run, isBusy, error, onUndo, onClose }: Props) {
  const { id, done, left, summary } = run.job;
  const status = useRef<HTMLParagraphElement>(null);
  // The button that had the focus is gone.
  useEffect(() => status.current?.focus(), [id]);
  return (
    <>
      <p ref={status} className="rewind-status" role="status" tabIndex={-1}>
        {done ? describeOutcome(run) : t('Rewinding… This goes on if you close the window.')}
      </p>
      {done ? (
        <Effects groups={summary.groups} />
      ) : (
        <progress
          className="rewind-progress"
          aria-label={t('Rewind')}
          max={summary.changes + left || 1}
          value={summary.changes}
        />
      )}
      <ProblemLine error={error} />
      <div className="dialog-footer">
        {done && !run.isUndo && summary.changes > 0 && (
          <Button disabled={isBusy} onClick={() => onUndo(id)}>
            {t('Undo')}
          </Button>
        )}
        <Button variant="main" onClick={onClose}>
          {done ? t('Done') : t('Hide')}
        </Button>
      </div>
    </>
  );
}
