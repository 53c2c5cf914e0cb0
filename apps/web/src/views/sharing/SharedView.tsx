import { useQuery } from '@tanstack/react-query';
import { FolderPlus, LogOut, Users } from 'lucide-react';
import { useEffect, useState } from 'react';
import { fetchShared } from '../../api/sharing';
import type { SharedFolder } from '../../api/schema';
import { ViewLink } from '../../places/router';
import { useChanges } from '../../state/changes';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { IconButton } from '../../ui/Button';
import { EntryIcon } from '../../ui/Icons';
import { Name } from '../../ui/Name';
import { Empty, Failed, Loading } from '../../ui/States';
import { t } from '../../words/words';
import { LeaveDialog } from './LeaveDialog';
import { roleInSentence } from './roles';
import './shared.css';

/** Poll, because the live connection only covers open folders, not newly shared ones. */
const PERIOD = 5000;

/** Folders shared with the user. */
export function SharedView() {
  const shared = useQuery({ queryKey: keys.shared, queryFn: fetchShared, refetchInterval: PERIOD });
  const [leaving, setLeaving] = useState<SharedFolder>();
  const changes = useChanges();
  const add = (folder: SharedFolder) => changes.addToHome(folder).then(() => shared.refetch(), notifyProblem);
  useEffect(() => {
    document.title = `${t('Shared with me')} – CloudSync`;
  }, []);
  return (
    <div className="page">
      <h1>{t('Shared with me')}</h1>
      {shared.isPending && <Loading />}
      {shared.error && !shared.data && <Failed error={shared.error} onRetry={shared.refetch} />}
      {shared.data?.length === 0 && (
        <Empty icon={<Users />} title={t('Nothing yet')}>
          {t('Folders that others share with you appear here.')}
        </Empty>
      )}
      <ul className="shared" aria-label={t('Shared folders')}>
        {shared.data?.map((folder) => (
          <li key={folder.ns}>
            <ViewLink to={{ view: 'folder', place: { ns: folder.ns, path: '/' } }}>
              <EntryIcon kind="dir" shared />
              <span className="rows-text">
                <Name>{folder.name}</Name>
                <span className="soft">
                  {folder.owner} · {roleInSentence(folder.role)}
                </span>
              </span>
            </ViewLink>
            {folder.places.length === 0 && (
              <IconButton
                label={t('Add {name} to My files', { name: folder.name })}
                onClick={() => void add(folder)}
              >
                <FolderPlus />
              </IconButton>
            )}
            {folder.role !== 'owner' && (
              <IconButton label={t('Leave {name}', { name: folder.name })} onClick={() => setLeaving(folder)}>
                <LogOut />
              </IconButton>
            )}
          </li>
        ))}
      </ul>
      {leaving && <LeaveDialog folder={leaving} onClose={() => setLeaving(undefined)} />}
    </div>
  );
}
