import { useQuery } from '@tanstack/react-query';
import { fetchShared } from '../../api/sharing';
import { namesOf, type Place } from '../../places/place';
import { keys } from '../../state/keys';
import { Name } from '../../ui/Name';
import { t } from '../../words/words';

/** The folders that an item lies in. */
export function Whereabouts({ place }: { place: Place }) {
  const isOwn = place.ns === undefined;
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, enabled: !isOwn });
  const top = shared.data?.find(({ ns }) => ns === place.ns)?.name ?? '…';
  const names = [...(isOwn ? [t('My files')] : [t('Shared with me'), top]), ...namesOf(place)];
  return (
    <span className="soft">
      <Name>{names.slice(0, -1).join(' / ')}</Name>
    </span>
  );
}
