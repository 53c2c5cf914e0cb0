import { queryOptions, useMutation, useQueryClient } from '@tanstack/react-query';
import { useEffect, useRef, useState } from 'react';
import { toProblem } from '../../api/problem';
import { fetchRewinds, startRewind } from '../../api/rewinds';
import type { RewindOrder, StartedRewind } from '../../api/schema';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { counted, t } from '../../words/words';
import { pause } from './pause';

export const POLL_PERIOD_MS = 700;

/** A rewind that this page has started. */
export interface Run {
  job: StartedRewind;
  isUndo: boolean;
}

export function rewindsQuery(place: Place) {
  return queryOptions({ queryKey: keys.rewinds(place), queryFn: () => fetchRewinds(place) });
}

/** Starts a rewind and follows it to its end. If the dialog is closed by then, a notice reports the outcome. */
export function useRewind(place: Place, onRewound: (() => void) | undefined) {
  const client = useQueryClient();
  const [run, setRun] = useState<Run>();
  const isShown = useRef(false);
  useEffect(() => {
    isShown.current = true;
    return () => {
      isShown.current = false;
    };
  }, []);
  const poll = async (id: string) => {
    for (;;) {
      await pause(POLL_PERIOD_MS);
      try {
        const found = (await client.query(rewindsQuery(place))).rewinds.find((job) => job.id === id);
        if (found) return found;
        throw new Error(t('This rewind is no longer listed. Check the folder to see what it has changed.'));
      } catch (error) {
        // The server goes on while the connection is down.
        if (!toProblem(error).isTransient) throw error;
      }
    }
  };
  const { mutate, isPending, error } = useMutation({
    mutationFn: async (order: RewindOrder): Promise<Run> => {
      const isUndo = order.undo !== undefined;
      for (let job = await startRewind(order); ; job = await poll(job.id)) {
        setRun({ job, isUndo });
        if (job.done) return { job, isUndo };
      }
    },
    onSuccess: (ended) => {
      if (!ended.isUndo) onRewound?.();
      if (!isShown.current) notify(describeOutcome(ended));
    },
    onSettled: () => {
      void refreshFolders(client);
      void client.invalidateQueries({ queryKey: keys.allSteps });
    },
  });
  const undo = (id: string) => mutate({ ns: place.ns, path: place.path, undo: id });
  return { run, start: mutate, undo, isPending, error };
}

export function countSkipped({ summary }: StartedRewind): number {
  return summary.groups.find(({ effect }) => effect === 'skip')?.count ?? 0;
}

export function describeOutcome({ job, isUndo }: Run): string {
  const [changes, skipped] = [counted(job.summary.changes, 'change'), countSkipped(job)];
  if (skipped > 0)
    return t('Finished with {changes}, but {items} could not be brought back.', {
      changes,
      items: counted(skipped, 'item'),
    });
  if (job.summary.changes === 0) return t('Nothing was changed.');
  return isUndo
    ? t('The rewind was undone with {changes}.', { changes })
    : t('The rewind is finished with {changes}.', { changes });
}
