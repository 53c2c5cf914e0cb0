import { useQuery, useQueryClient } from '@tanstack/react-query';
import { Inbox } from 'lucide-react';
import { useEffect, useState } from 'react';
import { changeInbox } from '../../api/inbox';
import type { InboxItem } from '../../api/schema';
import { quietly } from '../../state/act';
import { keys } from '../../state/keys';
import { useTitle } from '../../state/site';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { InboxRow } from './InboxRow';
import { MailChoice } from './MailChoice';
import { INBOX } from './useInbox';
import './inbox.css';

const idOf = ({ kind, path, time, name, device }: InboxItem) =>
  `${kind} ${path} ${time} ${device === null ? '' : device + name}`;

/** What others have done that concerns the user. */
export function InboxView() {
  const { data, error, isPending, refetch } = useQuery(INBOX);
  const news = useNews(data?.items);
  useTitle(t('Inbox'));
  return (
    <div className="page inbox">
      <header>
        <h1>{t('Inbox')}</h1>
        {data && <MailChoice saved={data.mail} />}
      </header>
      {isPending && <Loading />}
      {error && !data && <Failed error={error} onRetry={refetch} />}
      {data?.items.length === 0 && (
        <Empty icon={<Inbox />} title={t('Nothing yet')}>
          {t('Shares, mentions, answers, requested files and alarms appear here.')}
        </Empty>
      )}
      <ul className="shared" aria-label={t('Inbox')}>
        {data?.items.map((item) => (
          <InboxRow key={idOf(item)} item={news.get(idOf(item)) ?? item} />
        ))}
      </ul>
    </div>
  );
}

/** Tells the server that the new items were seen. Here they stay as they were until the user leaves. */
function useNews(items: readonly InboxItem[] | undefined): ReadonlyMap<string, InboxItem> {
  const client = useQueryClient();
  const [news, setNews] = useState<ReadonlyMap<string, InboxItem>>(new Map());
  const fresh = items?.filter((item) => item.is_new && !news.has(idOf(item))) ?? [];
  if (fresh.length > 0) setNews(new Map([...news, ...fresh.map((item) => [idOf(item), item] as const)]));
  // The server's own time, so that a wrong clock here hides nothing that arrives later.
  const read = items?.find(({ is_new }) => is_new)?.time;
  useEffect(() => {
    if (read === undefined) return;
    quietly(changeInbox({ read }).then(() => client.invalidateQueries({ queryKey: keys.inbox })));
  }, [client, read]);
  return news;
}
