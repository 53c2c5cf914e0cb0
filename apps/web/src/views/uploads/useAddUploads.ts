import type { Place } from '../../places/place';
import { prepareUpload } from '../../state/names';
import { notifyProblem } from '../../state/notices';
import type { Picked } from '../../upload/pick';
import { useUploads } from '../../upload/useUploads';

/** Queues picked or dropped files for upload to a folder. */
export function useAddUploads(): (folder: Place, picked: Picked) => void {
  const { queue } = useUploads();
  return (folder, picked) => {
    prepareUpload(folder, picked).then((prepared) => queue.add(folder, prepared), notifyProblem);
  };
}
