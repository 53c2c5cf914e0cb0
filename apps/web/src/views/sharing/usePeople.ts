import { useMutation } from '@tanstack/react-query';
import { Problem } from '../../api/problem';
import { changeAccess, closeFolder, makeShareable } from '../../api/sharing';
import type { Place } from '../../places/place';
import { useGrants } from './useGrants';
import { useRoutes } from './useRoutes';

/** Who reaches a folder. The first grant, or closing it, turns it into a shared folder. */
export function usePeople(folder: Place, initialNs: string | undefined) {
  const routing = useRoutes(folder);
  const shared = async () => routing.routes.data?.ns ?? initialNs ?? makeShareable(folder);
  const grants = useGrants(async (changes, terms) => {
    const { results } = await changeAccess(await shared(), changes, terms).finally(routing.refresh);
    return results.map(({ problem }) => problem && new Problem(problem));
  });
  const close = useMutation({
    mutationFn: async (closed: boolean) => closeFolder(await shared(), closed).finally(routing.refresh),
  });
  return { routing, grants, close };
}
