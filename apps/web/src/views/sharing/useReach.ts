import { useQuery } from '@tanstack/react-query';
import { Problem } from '../../api/problem';
import type { Access } from '../../api/schema';
import { fetchAccess } from '../../api/sharing';
import type { Place } from '../../places/place';
import { keys } from '../../state/keys';
import { findTrees } from '../../state/tree';

/** The access lists that apply to a folder, innermost first, as far as the user may see them. */
export function useReach(folder: Place, isWanted: boolean) {
  return useQuery({
    queryKey: keys.reach(folder),
    queryFn: () => fetchReach(folder),
    enabled: isWanted,
    gcTime: 0,
  });
}

async function fetchReach(folder: Place): Promise<Access[]> {
  const lists: Access[] = [];
  for (const { ns = 'home' } of await findTrees(folder)) {
    const access = await fetchAccess(ns).catch((error: unknown) => {
      if (error instanceof Problem && error.code === 'denied') return undefined;
      throw error;
    });
    if (access !== undefined) lists.push(access);
    if (access?.closed !== false) break;
  }
  return lists;
}
