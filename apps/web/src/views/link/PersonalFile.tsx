import { useMemo } from 'react';
import type { Opened } from '../../api/schema';
import type { Place } from '../../places/place';
import { useDetails } from '../../state/folder';
import { useSession } from '../../state/session';
import { PreviewView } from '../preview/lazy';
import type { Siblings } from '../preview/useSiblings';
import { UnsentEdits } from '../shell/UnsentEdits';

/** A file that is shared with the user by itself, which opens like one in a shared folder. */
export function PersonalFile({ place, target }: { place: Place; target: Opened }) {
  const { login } = useSession();
  const { data } = useDetails(place);
  const { name } = target;
  const siblings = useMemo(
    (): Siblings => ({
      entry: data && { ...data, name },
      index: 0,
      count: 1,
      previous: undefined,
      next: undefined,
      origin: { view: 'shared' },
      viewOf: (file) => ({ view: 'folder', place: file }),
    }),
    [data, name],
  );
  return (
    <>
      <PreviewView place={place} role={target.role} siblings={siblings} share={target} />
      <UnsentEdits owner={login} />
    </>
  );
}
