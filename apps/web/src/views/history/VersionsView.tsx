import { useQuery } from '@tanstack/react-query';
import { fetchItem, placeOf } from '../../api/items';
import { parentOf } from '../../places/place';
import { replaceView } from '../../places/router';
import { keys } from '../../state/keys';
import { Loading } from '../../ui/States';
import { FolderView } from '../files/FolderView';
import { VersionsDialog } from '../files/VersionsDialog';
import { ItemView } from '../shell/ItemView';

/** A file's versions over its folder. The menu in a file manager leads here. */
export function VersionsView({ id }: { id: string }) {
  const { data, isPending } = useQuery({
    queryKey: keys.versioned(id),
    queryFn: () => fetchItem(id),
    gcTime: 0,
  });
  if (isPending) return <Loading />;
  if (data?.kind !== 'file') return <ItemView view="item" id={id} />;
  const file = placeOf(data);
  return (
    <>
      <FolderView place={parentOf(file)} />
      <VersionsDialog file={file} onClose={() => replaceView({ view: 'folder', place: parentOf(file) })} />
    </>
  );
}
