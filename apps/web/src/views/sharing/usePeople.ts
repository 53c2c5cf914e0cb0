import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { Problem } from '../../api/problem';
import { changeAccess, closeFolder, fetchAccess, makeShareable } from '../../api/sharing';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { useGrants } from './useGrants';

/** A folder's members. The first grant turns it into a shared folder. */
export function usePeople(folder: Place, initialNs: string | undefined) {
  const client = useQueryClient();
  const [ns, setNs] = useState(initialNs);
  const access = useQuery({
    queryKey: keys.access(ns),
    queryFn: () => fetchAccess(ns ?? ''),
    enabled: ns !== undefined,
  });
  const grants = useGrants(async (changes, terms) => {
    const shared = ns ?? (await makeShareable(folder));
    // Order matters: an earlier request would not see the change.
    const { results } = await changeAccess(shared, changes, terms).finally(() => setNs(shared));
    await client.invalidateQueries({ queryKey: keys.access(shared) });
    void client.invalidateQueries({ queryKey: keys.allReasons(shared) });
    void refreshFolders(client);
    return results.map(({ problem }) => problem && new Problem(problem));
  });
  const close = useMutation({
    mutationFn: ({ ns, closed }: { ns: string; closed: boolean }) => closeFolder(ns, closed),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.access(ns) }),
  });
  return { ns, access, grants, close };
}
