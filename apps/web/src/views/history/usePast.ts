import { keepPreviousData, useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { restoreEntries, fetchPast } from '../../api/history';
import { Problem } from '../../api/problem';
import type { Entry } from '../../api/schema';
import type { Place } from '../../places/place';
import { goTo } from '../../places/router';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { quoted } from '../../text/text';
import { counted, t } from '../../words/words';
import type { Restored } from './RefusedDialog';
import { fetchSteps } from './steps';

/** A folder at a point in time, with the adjacent steps. Keeps the previous data while loading. */
export function usePast(place: Place, time: number) {
  const folder = useQuery({
    queryKey: keys.past(place, time),
    queryFn: ({ signal }) => fetchPast(place, time, signal),
    placeholderData: keepPreviousData,
  });
  const seq = folder.isPlaceholderData ? undefined : folder.data?.seq;
  const steps = useQuery({
    queryKey: keys.steps(place, seq),
    queryFn: ({ signal }) => fetchSteps(place, seq ?? 0, signal),
    enabled: seq !== undefined,
    staleTime: 0,
  });
  return { folder, steps: seq === undefined ? undefined : steps.data };
}

/** Restores entries and reports the outcome. */
export function useRestoreEntries(place: Place, time: number, onRefused: (restored: Restored) => void) {
  const client = useQueryClient();
  return useMutation({
    mutationFn: (entries: readonly Entry[]) =>
      restoreEntries(
        place,
        time,
        entries.map(({ name }) => name),
      ),
    onSuccess: (results, entries) => {
      const refused = entries.flatMap(({ name }, index) => {
        const result = results[index];
        const reason = result?.problem ? new Problem(result.problem).message : '';
        return result?.ok ? [] : [{ name, reason }];
      });
      const count = entries.length - refused.length;
      if (refused.length > 0) {
        onRefused({ count, refused });
        return;
      }
      const what = count === 1 ? quoted(entries[0]?.name ?? '') : counted(count, 'item');
      notify(
        count === 1
          ? t('{item} was restored.', { item: what })
          : t('{items} were restored.', { items: what }),
        {
          label: t('Show today'),
          run: () => goTo({ view: 'folder', place }),
        },
      );
    },
    onError: notifyProblem,
    // A restore is itself a change.
    onSettled: () =>
      Promise.all([refreshFolders(client), client.invalidateQueries({ queryKey: keys.allSteps })]),
  });
}
