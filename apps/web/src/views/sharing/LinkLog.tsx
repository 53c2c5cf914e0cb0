import { useQuery } from '@tanstack/react-query';
import { useState } from 'react';
import { fetchLinkLog } from '../../api/sharing';
import type { Link } from '../../api/schema';
import { keys } from '../../state/keys';
import { formatTime } from '../../text/text';
import { Loading, ProblemLine } from '../../ui/States';
import { t } from '../../words/words';

const ACTION_LABELS: Record<string, string> = { download: t('Downloaded'), upload: t('Uploaded') };

/** A link's recent activity, loaded on demand. */
export function LinkLog({ link: { id, download_count } }: { link: Link }) {
  const [isOpen, setOpen] = useState(false);
  const log = useQuery({
    queryKey: keys.linkLog(id, download_count),
    queryFn: () => fetchLinkLog(id),
    enabled: isOpen,
  });
  return (
    <details className="link-log" onToggle={(event) => setOpen(event.currentTarget.open)}>
      <summary>{t('Link activity')}</summary>
      {log.isLoading && <Loading />}
      <ProblemLine error={log.error} />
      {log.data?.length === 0 && <p className="soft">{t('Nothing yet.')}</p>}
      <ul>
        {log.data?.map(({ time, action, path, from }) => (
          <li key={`${time} ${path} ${from}`}>
            {ACTION_LABELS[action]} <bdi>{path}</bdi>
            <span className="soft">
              {formatTime(time)} · {from}
            </span>
          </li>
        ))}
      </ul>
    </details>
  );
}
