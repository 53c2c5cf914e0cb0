import { useQuery, useQueryClient } from '@tanstack/react-query';
import { ArrowUpDown, CaseSensitive, FolderPlus, LogOut, SearchX, User, Users } from 'lucide-react';
import { useEffect, useState } from 'react';
import { fetchBuckets } from '../../api/buckets';
import type { Shared, SharedFile, SharedFolder } from '../../api/schema';
import { markSharedSeen } from '../../api/sharing';
import { ViewLink } from '../../places/router';
import { quietly } from '../../state/act';
import { useChanges } from '../../state/changes';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { useTitle } from '../../state/site';
import { filterByWords } from '../../text/filter';
import { IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Menu } from '../../ui/Menu';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { counted, language, t } from '../../words/words';
import { Buckets } from '../buckets/Buckets';
import { FilterField } from '../files/FilterField';
import { LeaveDialog } from './LeaveDialog';
import { roleInSentence } from './roles';
import { newIn, useReceived } from './useReceived';
import './shared.css';

type Item = SharedFolder | SharedFile;

const ownerOf = ({ owner, owner_name }: Item) => owner_name || owner;
const { compare } = new Intl.Collator(language(), { numeric: true });

const ORDERS = [
  { label: t('Name'), icon: CaseSensitive, keyOf: ({ name }: Item) => name },
  { label: t('Owner'), icon: User, keyOf: ownerOf },
] as const;

/** Folders and single files shared with the user. */
export function SharedView() {
  const { data, error, isPending, refetch } = useReceived(true);
  const buckets = useQuery({ queryKey: keys.buckets, queryFn: fetchBuckets, staleTime: 0 }).data ?? [];
  const news = useNews(data);
  const isNew = (item: Item) => news.includes('ns' in item ? `folder ${item.ns}` : item.id);
  const [text, setText] = useState('');
  const [order, setOrder] = useState<(typeof ORDERS)[number]>(ORDERS[0]);
  const arrange = <T extends Item>(items: readonly T[] = []) =>
    filterByWords(items, text, (item) => `${item.name} ${item.owner_name} ${item.owner}`).toSorted(
      (one, other) =>
        Number(isNew(other)) - Number(isNew(one)) ||
        compare(order.keyOf(one), order.keyOf(other)) ||
        compare(one.name, other.name),
    );
  const [folders, files] = [arrange(data?.namespaces), arrange(data?.files)];
  const count = data && data.namespaces.length + data.files.length;
  const [leaving, setLeaving] = useState<Item>();
  const changes = useChanges();
  const add = (folder: SharedFolder) => changes.addToHome(folder).then(() => refetch(), notifyProblem);
  useTitle(t('Shared with me'));
  const leaveButton = (item: Item) => (
    <IconButton label={t('Leave {name}', { name: item.name })} onClick={() => setLeaving(item)}>
      <LogOut />
    </IconButton>
  );
  return (
    <div className="page">
      <h1>{t('Shared with me')}</h1>
      {isPending && <Loading />}
      {error && !data && <Failed error={error} onRetry={refetch} />}
      {count === 0 && buckets.length === 0 && (
        <Empty icon={<Users />} title={t('Nothing yet')}>
          {t('Folders and files that others share with you appear here.')}
        </Empty>
      )}
      {!!count && (
        <div className="pane-bar shared-bar">
          <p className="summary soft">{counted(count, 'item')}</p>
          <FilterField label={t('Find by name or owner')} text={text} onText={setText} />
          <Menu
            actions={ORDERS.map((each) => ({ ...each, isChosen: each === order, run: () => setOrder(each) }))}
          >
            <IconButton label={t('Sort')}>
              <ArrowUpDown />
            </IconButton>
          </Menu>
        </div>
      )}
      {!!count && folders.length + files.length === 0 && (
        <Empty icon={<SearchX />} title={t('No matches found.')} />
      )}
      <ul className="shared" aria-label={t('Shared folders')}>
        {folders.map((folder) => (
          <li key={folder.ns}>
            <ViewLink to={{ view: 'folder', place: { ns: folder.ns, path: '/' } }}>
              <Face item={folder} isNew={isNew(folder)} />
            </ViewLink>
            {folder.places.length === 0 && (
              <IconButton
                label={t('Add {name} to My files', { name: folder.name })}
                onClick={() => add(folder)}
              >
                <FolderPlus />
              </IconButton>
            )}
            {folder.role !== 'owner' && leaveButton(folder)}
          </li>
        ))}
      </ul>
      <ul className="shared" aria-label={t('Shared files')}>
        {files.map((file) => (
          <li key={file.id}>
            {/* Loading another page asks first if that would end an upload. */}
            <a href={file.url}>
              <Face item={file} isNew={isNew(file)} />
            </a>
            {leaveButton(file)}
          </li>
        ))}
      </ul>
      <Buckets buckets={filterByWords(buckets, text, ({ name }) => name)} />
      {leaving && <LeaveDialog item={leaving} onClose={() => setLeaving(undefined)} />}
    </div>
  );
}

function Face({ item, isNew }: { item: Item; isNew: boolean }) {
  const isFolder = 'ns' in item;
  return (
    <>
      <EntryIcon kind={isFolder ? 'dir' : 'file'} name={item.name} shared />
      <span className="rows-text">
        <span>
          <Name>{item.name}</Name> {isNew && <span className="shared-new">{t('New')}</span>}
        </span>
        <span className="soft">
          <Name>{ownerOf(item)}</Name>
          {` · ${roleInSentence(item.role)}`}
        </span>
      </span>
    </>
  );
}

/** Tells the server that the new shares were seen. Here they stay marked until the user leaves. */
function useNews(received: Shared | undefined): string[] {
  const client = useQueryClient();
  const [news, setNews] = useState<string[]>([]);
  const fresh = newIn(received).flatMap(({ id }) => (news.includes(id) ? [] : id));
  if (fresh.length > 0) setNews([...news, ...fresh]);
  useEffect(() => {
    if (newIn(received).length === 0) return;
    quietly(markSharedSeen().then(() => client.invalidateQueries({ queryKey: keys.received })));
  }, [client, received]);
  return news;
}
