import { useEffect } from 'react';
import { backup, takeInterrupted } from '../../photos/progress';
import { quietly } from '../../state/act';
import { notifyProblem } from '../../state/notices';
import { counted, t } from '../../words/words';

/** Says so if the app was closed before all photos of a backup were on their way. */
export function useInterruptedBackup() {
  useEffect(() => {
    const report = (left: number) => {
      if (left === 0) return;
      backup.set({ total: left, skipped: 0, queued: 0 });
      notifyProblem(t('{files} not backed up: choose them again', { files: counted(left, 'file') }));
    };
    quietly(takeInterrupted().then(report));
  }, []);
}
