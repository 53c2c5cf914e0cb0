import { useMutation, useQueryClient } from '@tanstack/react-query';
import { Link2Off } from 'lucide-react';
import { useState } from 'react';
import type { Link } from '../../api/schema';
import { removeLink } from '../../api/sharing';
import { keys } from '../../state/keys';
import { formatTime } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { LinkLog } from './LinkLog';
import { roleInSentence } from './roles';

/** A link's settings and use. `isNamed` also shows what it leads to. */
export function LinkRow({ link, isNamed = false }: { link: Link; isNamed?: boolean }) {
  const client = useQueryClient();
  const [now] = useState(Date.now);
  const remove = useMutation({
    mutationFn: () => removeLink(link.id),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
  const { path, role, created, expires, has_password, download_limit, download_count } = link;
  const downloads = counted(download_count, 'download');
  const more = [
    t('Created {time}', { time: formatTime(created) }),
    expires === null
      ? t('never expires')
      : t(expires < now ? 'expired {time}' : 'expires {time}', { time: formatTime(expires) }),
    has_password ? t('password required') : t('no password'),
    download_limit === null ? downloads : t('{downloads} of {limit}', { downloads, limit: download_limit }),
  ];
  return (
    <li className="link-row">
      <div className="rows-text">
        {isNamed && (
          <strong>
            <Name>{path || t('Shared folder')}</Name>
          </strong>
        )}
        <span>{t('Anyone with the link {may}', { may: roleInSentence(role) })}</span>
        <span className="soft">{more.join(' · ')}</span>
        <LinkLog link={link} />
        <ProblemLine error={remove.error} />
      </div>
      <IconButton label={t('Remove this link')} disabled={remove.isPending} onClick={() => remove.mutate()}>
        <Link2Off />
      </IconButton>
    </li>
  );
}
