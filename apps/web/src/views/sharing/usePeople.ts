import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import { Problem } from '../../api/problem';
import { changeAccess, closeFolder, fetchAccess, makeShareable } from '../../api/sharing';
import type * as schema from '../../api/schema';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';

/** A `null` role revokes access. */
export type RoleChange = Required<schema.RoleChange>;

/** A rejected grant. */
export interface Refused extends RoleChange {
  reason: string;
  /** An email address without an account, which can be invited. */
  isInvitable: boolean;
}

/** A folder's members. The first grant turns it into a shared folder. */
export function usePeople(folder: Place, initialNs: string | undefined) {
  const client = useQueryClient();
  const [ns, setNs] = useState(initialNs);
  const access = useQuery({
    queryKey: keys.access(ns),
    queryFn: () => fetchAccess(ns ?? ''),
    enabled: ns !== undefined,
    // Stay cached, to suggest these users for other folders.
    gcTime: Infinity,
  });
  const change = useMutation({
    mutationFn: async (changes: RoleChange[]) => {
      const shared = ns ?? (await makeShareable(folder));
      // Order matters: an earlier request would not see the change.
      const { results, sessions } = await changeAccess(shared, changes).finally(() => setNs(shared));
      await client.invalidateQueries({ queryKey: keys.access(shared) });
      void client.invalidateQueries({ queryKey: keys.allReasons(shared) });
      void refreshFolders(client);
      const refused = changes.flatMap((requested, index): Refused[] => {
        const problem = results[index]?.problem;
        if (problem === undefined) return [];
        const isInvitable = requested.who.includes('@') && problem.code === 'not_found';
        return [{ ...requested, reason: new Problem(problem).message, isInvitable }];
      });
      return { refused, sessions };
    },
  });
  const close = useMutation({
    mutationFn: ({ ns, closed }: { ns: string; closed: boolean }) => closeFolder(ns, closed),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.access(ns) }),
  });
  return { ns, access, change, close };
}
