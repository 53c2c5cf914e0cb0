import { queryOptions, useQueries } from '@tanstack/react-query';
import type { Entry } from '../../api/schema';
import { fetchRoutes } from '../../api/sharing';
import { childOf, type Place } from '../../places/place';
import { keys } from '../../state/keys';

export function routesQuery(place: Place) {
  return queryOptions({ queryKey: keys.routes(place), queryFn: () => fetchRoutes(place) });
}

/** The names of the closed folders that the user controls from outside. The server lists their members to nobody else. */
export function useControlled(folder: Place, entries: readonly Entry[], canShare: boolean): string[] {
  const names = canShare ? entries.filter(({ closed }) => closed).map(({ name }) => name) : [];
  const answers = useQueries({ queries: names.map((name) => routesQuery(childOf(folder, name))) });
  return names.filter((_, index) => answers[index]?.isSuccess);
}
