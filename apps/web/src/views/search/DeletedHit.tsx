import { useMutation } from '@tanstack/react-query';
import { fetchTrash } from '../../api/files';
import { toProblem } from '../../api/problem';
import { bringBack } from '../../api/search';
import type { DeletedMatch } from '../../api/schema';
import { namesOf, parentOf, type Place } from '../../places/place';
import { useChanges } from '../../state/changes';
import { notify, notifyProblem } from '../../state/notices';
import { formatFullTime, formatTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';

interface Props {
  match: DeletedMatch;
  /** The drive whose trash was searched. */
  ns: Place['ns'];
}

/** A search result in the trash. */
export function DeletedHit({ match: { path, entry, time }, ns }: Props) {
  const place: Place = ns === undefined ? { path } : { ns, path };
  const changes = useChanges();
  const restore = useMutation({
    mutationFn: async () => {
      try {
        await bringBack(place);
      } catch (error) {
        if (toProblem(error).code !== 'exists') throw error;
        // Only a row of the trash can take another name, and not an entry inside a deleted folder.
        const row = (await fetchTrash(place)).removed.find((each) => each.path === path);
        if (row && (await changes.restoreRemoved({ ...place, path: '/' }, [row]))) return false;
        throw toProblem(
          t('Something else is now called {path}. Rename or move it first.', { path: quoted(entry.name) }),
        );
      }
      notify(t('Restored: {items}.', { items: quoted(entry.name) }));
      return true;
    },
    onError: notifyProblem,
  });
  return (
    <li className="hit hit-deleted">
      <EntryIcon {...entry} />
      <div className="hit-text">
        <b>
          <Name>{entry.name}</Name>
        </b>
        <p className="hit-facts soft">
          <Name>{[t('Trash'), ...namesOf(parentOf(place))].join(' / ')}</Name>
          <time title={formatFullTime(time)}>{formatTime(time)}</time>
        </p>
      </div>
      <Button disabled={restore.isPending || restore.data} onClick={() => restore.mutate()}>
        {t('Restore')}
      </Button>
    </li>
  );
}
