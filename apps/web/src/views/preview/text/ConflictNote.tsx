import { useQuery, useQueryClient } from '@tanstack/react-query';
import { checkDocument } from '../../../api/collab';
import { ViewLink } from '../../../places/router';
import { keys } from '../../../state/keys';
import { t } from '../../../words/words';

/** Conflicts have no live updates. */
const PERIOD = 5000;

/** Says so while a version of the file that could not be merged waits for a decision. */
export function ConflictNote({ file }: { file: string }) {
  const client = useQueryClient();
  const { data } = useQuery({
    queryKey: keys.fileConflict(file),
    queryFn: ({ signal }) => checkDocument({ id: file }, signal),
    refetchInterval: PERIOD,
  });
  if (!data?.has_conflict) return null;
  return (
    <p className="edit-note" role="status">
      {t('Two changes to this file could not be merged. The other version is kept.')}
      <ViewLink
        to={{ view: 'conflicts' }}
        onClick={() => void client.invalidateQueries({ queryKey: keys.conflicts })}
      >
        {t('Compare them')}
      </ViewLink>
    </p>
  );
}
