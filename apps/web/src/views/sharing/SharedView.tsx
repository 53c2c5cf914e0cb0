import { useQueryClient } from '@tanstack/react-query';
import { FolderPlus, LogOut, Users } from 'lucide-react';
import { useEffect, useState } from 'react';
import type { Shared, SharedFile, SharedFolder } from '../../api/schema';
import { markSharedSeen } from '../../api/sharing';
import { ViewLink } from '../../places/router';
import { useChanges } from '../../state/changes';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { useTitle } from '../../state/site';
import { IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { LeaveDialog } from './LeaveDialog';
import { roleInSentence } from './roles';
import { newIn, useReceived } from './useReceived';
import './shared.css';

/** Folders and single files shared with the user. */
export function SharedView() {
  const { data, error, isPending, refetch } = useReceived(true);
  const { namespaces: folders = [], files = [] } = data ?? {};
  const news = useNews(data);
  const [leaving, setLeaving] = useState<SharedFolder | SharedFile>();
  const changes = useChanges();
  const add = (folder: SharedFolder) => changes.addToHome(folder).then(() => refetch(), notifyProblem);
  useTitle(t('Shared with me'));
  const leaveButton = (item: SharedFolder | SharedFile) => (
    <IconButton label={t('Leave {name}', { name: item.name })} onClick={() => setLeaving(item)}>
      <LogOut />
    </IconButton>
  );
  return (
    <div className="page">
      <h1>{t('Shared with me')}</h1>
      {isPending && <Loading />}
      {error && !data && <Failed error={error} onRetry={refetch} />}
      {data && folders.length + files.length === 0 && (
        <Empty icon={<Users />} title={t('Nothing yet')}>
          {t('Folders and files that others share with you appear here.')}
        </Empty>
      )}
      <ul className="shared" aria-label={t('Shared folders')}>
        {folders.map((folder) => (
          <li key={folder.ns}>
            <ViewLink to={{ view: 'folder', place: { ns: folder.ns, path: '/' } }}>
              <Face item={folder} isNew={news.includes(`folder ${folder.ns}`)} />
            </ViewLink>
            {folder.places.length === 0 && (
              <IconButton
                label={t('Add {name} to My files', { name: folder.name })}
                onClick={() => void add(folder)}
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
              <Face item={file} isNew={news.includes(file.id)} />
            </a>
            {leaveButton(file)}
          </li>
        ))}
      </ul>
      {leaving && <LeaveDialog item={leaving} onClose={() => setLeaving(undefined)} />}
    </div>
  );
}

function Face({ item, isNew }: { item: SharedFolder | SharedFile; isNew: boolean }) {
  const isFolder = 'role' in item;
  return (
    <>
      <EntryIcon kind={isFolder ? 'dir' : 'file'} name={item.name} shared />
      <span className="rows-text">
        <span>
          <Name>{item.name}</Name> {isNew && <span className="shared-new">{t('New')}</span>}
        </span>
        <span className="soft">
          <Name>{item.owner_name || item.owner}</Name> · {roleInSentence(isFolder ? item.role : 'viewer')}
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
    markSharedSeen().then(
      () => client.invalidateQueries({ queryKey: keys.received }),
      () => undefined,
    );
  }, [client, received]);
  return news;
}
