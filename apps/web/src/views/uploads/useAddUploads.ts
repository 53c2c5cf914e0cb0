import { useQueryClient, type QueryClient } from '@tanstack/react-query';
import type { Details, FolderAnchor } from '../../api/schema';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { prepareUpload } from '../../state/names';
import { notifyProblem } from '../../state/notices';
import type { Picked } from '../../upload/pick';
import { useUploads } from '../../upload/useUploads';

/** Queues picked or dropped files for upload to a folder. */
export function useAddUploads(): (folder: Place, picked: Picked) => void {
  const { queue } = useUploads();
  const client = useQueryClient();
  return (folder, picked) => {
    const from = shownAnchor(client, folder);
    prepareUpload(folder, picked).then(
      (prepared) => queue.add(folder, prepared, undefined, from),
      notifyProblem,
    );
  };
}

/** The anchor of a folder that is on screen, which needs no connection. The queue asks for that of any other. */
function shownAnchor(client: QueryClient, folder: Place): FolderAnchor | undefined {
  const shown = client.getQueryCache().find<Details>({ queryKey: keys.details(folder), type: 'active' });
  const { anchor, id } = shown?.state.data ?? {};
  return anchor === undefined ? undefined : { ns: anchor, path: '/', id };
}
