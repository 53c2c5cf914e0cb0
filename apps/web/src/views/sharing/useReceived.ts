import { useQuery, useQueryClient } from '@tanstack/react-query';
import { useEffect } from 'react';
import type { Shared } from '../../api/schema';
import { fetchReceived } from '../../api/sharing';
import { goTo } from '../../places/router';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { quoted } from '../../text/text';
import { counted, t } from '../../words/words';

/** The live connection only covers open folders, not newly shared ones. */
const PERIOD = 15_000;
const PERIOD_WHILE_SHOWN = 5000;

/** The folders and files that others share with the user. */
export function useReceived(isShown: boolean) {
  return useQuery({
    queryKey: keys.received,
    queryFn: fetchReceived,
    refetchInterval: isShown ? PERIOD_WHILE_SHOWN : PERIOD,
  });
}

/** What the user has not yet seen under "Shared". */
export function newIn(received: Shared | undefined) {
  const folders = received?.namespaces.map((folder) => ({ ...folder, id: `folder ${folder.ns}` }));
  return [...(folders ?? []), ...(received?.files ?? [])].filter(({ is_new }) => is_new);
}

/** Announces each new share once in this browser, and returns how many are unseen. */
export function useShareNotices(isListShown: boolean): number {
  const client = useQueryClient();
  const key = `cloudsync.announced.${useSession().home}`;
  const { data } = useReceived(isListShown);
  useEffect(() => {
    if (data === undefined) return;
    const unseen = newIn(data);
    const announced = localStorage.getItem(key)?.split('\n') ?? [];
    if (unseen.length === 0) localStorage.removeItem(key);
    else localStorage.setItem(key, unseen.map(({ id }) => id).join('\n'));
    const fresh = unseen.filter(({ id }) => !announced.includes(id));
    const [first] = fresh;
    if (first === undefined) return;
    void client.invalidateQueries({ queryKey: keys.inbox }, { cancelRefetch: false });
    if (isListShown) return;
    void client.invalidateQueries({ queryKey: keys.shared, exact: true });
    notify(
      fresh.length === 1
        ? t('{who} shared {name} with you.', {
            who: first.owner_name || first.owner,
            name: quoted(first.name),
          })
        : t('{items} were shared with you.', { items: counted(fresh.length, 'item') }),
      { label: t('Show'), run: () => goTo({ view: 'shared' }) },
    );
  }, [client, data, key, isListShown]);
  return isListShown ? 0 : newIn(data).length;
}
