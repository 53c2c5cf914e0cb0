import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { useState } from 'react';
import type { NamedPerson } from '../../api/schema';
import { endRoutes, fetchRoutes } from '../../api/sharing';
import type { Place } from '../../places/place';
import { refreshFolders } from '../../state/folder';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { t } from '../../words/words';
import { describeLeft, nameOfHolder } from './routes';

/** Who reaches an item, and ending that. */
export function useRoutes(place: Place) {
  const client = useQueryClient();
  const routes = useQuery({ queryKey: keys.routes(place), queryFn: () => fetchRoutes(place), gcTime: 0 });
  const [left, setLeft] = useState<string[]>([]);
  const refresh = async () => {
    setLeft([]);
    void refreshFolders(client);
    await Promise.all(
      [keys.allRoutes, keys.allLinks, keys.allReasons].map((queryKey) =>
        client.invalidateQueries({ queryKey }),
      ),
    );
  };
  const end = useMutation({
    mutationFn: (who: NamedPerson) => endRoutes(place, who.login).finally(refresh),
    onSuccess: (found, who) => {
      const lines = describeLeft(who, found);
      if (lines.length === 0) notify(t('{who} no longer has access.', { who: nameOfHolder(who) }));
      setLeft(lines);
    },
  });
  return { routes, end, left, refresh };
}

export type Routing = ReturnType<typeof useRoutes>;
