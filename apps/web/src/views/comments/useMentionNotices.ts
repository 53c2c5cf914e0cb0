import { useQuery } from '@tanstack/react-query';
import { useEffect } from 'react';
import { fetchMentions } from '../../api/comments';
import { goTo } from '../../places/router';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { t } from '../../words/words';

const PERIOD = 15_000;

/** Announces each mention once in this tab, until the user has looked at the file's comments. */
export function useMentionNotices() {
  const key = `cloudsync.mentions.${useSession().home}`;
  const { data } = useQuery({ queryKey: keys.mentions, queryFn: fetchMentions, refetchInterval: PERIOD });
  useEffect(() => {
    if (data === undefined) return;
    const announced = sessionStorage.getItem(key)?.split(' ') ?? [];
    sessionStorage.setItem(key, data.map(({ item, comment }) => `${item}/${comment}`).join(' '));
    for (const { item, thread, comment, author } of data.toReversed()) {
      if (announced.includes(`${item}/${comment}`)) continue;
      notify(t('{who} mentioned you in a comment', { who: author.name || author.login }), {
        label: t('Show'),
        run: () => goTo({ view: 'item', id: item, thread }),
      });
    }
  }, [data, key]);
}
