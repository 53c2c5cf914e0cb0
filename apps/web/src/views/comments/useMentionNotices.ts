import { useQuery, useQueryClient, type QueryClient } from '@tanstack/react-query';
import { useEffect } from 'react';
import { fetchMentions } from '../../api/comments';
import type { MentionNotice } from '../../api/schema';
import { goTo } from '../../places/router';
import { quietly } from '../../state/act';
import { keys } from '../../state/keys';
import { notify } from '../../state/notices';
import { useSession } from '../../state/session';
import { quoted } from '../../text/text';
import { t } from '../../words/words';
import { INBOX } from '../inbox/useInbox';

const PERIOD = 15_000;

/** Announces each mention once in this tab, until the user has looked at the file's comments. */
export function useMentionNotices() {
  const client = useQueryClient();
  const key = `cloudsync.mentions.${useSession().home}`;
  const { data } = useQuery({ queryKey: keys.mentions, queryFn: fetchMentions, refetchInterval: PERIOD });
  useEffect(() => {
    if (data === undefined) return;
    const announced = sessionStorage.getItem(key)?.split(' ') ?? [];
    sessionStorage.setItem(key, data.map(({ item, comment }) => `${item}/${comment}`).join(' '));
    const fresh = data.filter(({ item, comment }) => !announced.includes(`${item}/${comment}`));
    if (fresh.length > 0) quietly(announce(client, fresh.toReversed()));
  }, [client, data, key]);
}

/** The inbox has the names of the files, and its count has changed anyway. */
async function announce(client: QueryClient, mentions: readonly MentionNotice[]) {
  const inbox = await client.query(INBOX).catch(() => undefined);
  for (const { item, thread, author } of mentions) {
    const who = author.name || author.login;
    const name = inbox?.items.find(({ path }) => path.startsWith(`/item/${item}?`))?.name;
    notify(
      name === undefined
        ? t('{who} mentioned you in a comment', { who })
        : t('{who} mentioned you in {name}.', { who, name: quoted(name) }),
      { label: t('Show'), run: () => goTo({ view: 'item', id: item, thread }) },
    );
  }
}
