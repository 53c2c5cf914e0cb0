import { useMutation } from '@tanstack/react-query';
import { bringBack } from '../../api/search';
import type { DeletedMatch } from '../../api/schema';
import { namesOf, parentOf, type Place } from '../../places/place';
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
  const restore = useMutation({
    mutationFn: () => bringBack(place),
    onSuccess: () => notify(t('Restored: {items}.', { items: quoted(entry.name) })),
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
      <Button disabled={restore.isPending || restore.isSuccess} onClick={() => restore.mutate()}>
        {t('Restore')}
      </Button>
    </li>
  );
}
