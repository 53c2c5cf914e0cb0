import { useQuery, useQueryClient } from '@tanstack/react-query';
import { checkDocument } from '../../../api/collab';
import type { Entry } from '../../../api/schema';
import type { Place } from '../../../places/place';
import { ViewLink } from '../../../places/router';
import { downloadFile } from '../../../state/downloads';
import { keys } from '../../../state/keys';
import { Button } from '../../../ui/Button';
import { t } from '../../../words/words';

/** Conflicts have no live updates. */
const PERIOD = 5000;

/** Says so while a version of the file that could not be merged waits for a decision. */
export function ConflictNote({ place, entry }: { place: Place; entry: Entry }) {
  const client = useQueryClient();
  const { data } = useQuery({
    queryKey: [...keys.fileConflict(entry.id), place.link],
    queryFn: ({ signal }) => checkDocument({ id: entry.id, link: place.link }, signal),
    refetchInterval: PERIOD,
  });
  if (data?.own_conflicts)
    return (
      <p className="edit-note" role="status">
        {t('Your changes could not be merged. They are kept until the owner decides.')}
        {data.own_conflicts.map((version) => (
          <Button key={version} onClick={() => downloadFile(place, entry.name, version)}>
            {t('Download your text')}
          </Button>
        ))}
      </p>
    );
  if (!data?.has_conflict) return null;
  return (
    <p className="edit-note" role="status">
      {t('Two changes to this file could not be merged. The other version is kept.')}
      {place.link === undefined && (
        <ViewLink
          to={{ view: 'conflicts' }}
          onClick={() => void client.invalidateQueries({ queryKey: keys.conflicts })}
        >
          {t('Compare them')}
        </ViewLink>
      )}
    </p>
  );
}
