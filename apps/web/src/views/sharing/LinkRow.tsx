import { useMutation, useQueryClient } from '@tanstack/react-query';
import { Link2Off, Pencil } from 'lucide-react';
import { useState, type ReactNode } from 'react';
import type { Link, StoppingRule } from '../../api/schema';
import { changeLink, removeLink } from '../../api/sharing';
import { keys } from '../../state/keys';
import { confirm } from '../../state/questions';
import { useSession } from '../../state/session';
import { formatTime } from '../../text/text';
import { Button, IconButton } from '../../ui/Button';
import { ProblemLine } from '../../ui/States';
import { counted, t } from '../../words/words';
import { CopyButton } from './CopyButton';
import { LinkLog } from './LinkLog';
import { roleInSentence } from './roles';
import { nameOfPerson } from './useNames';

/** Why a rule stops a link, and what to do about it. */
const STOPS: Record<StoppingRule, string> = {
  password: t('This link does not work, because your organisation requires a password. Edit it to set one.'),
  age: t('This link does not work, because it is older than your organisation allows. Create a new one.'),
  makers: t(
    'This link does not work, because your organisation does not allow its creator public links. Share with people instead.',
  ),
};

function useRemoveLink({ id }: Link) {
  const client = useQueryClient();
  return useMutation({
    mutationFn: async () => {
      const question = {
        title: t('Remove this link?'),
        text: t('It stops working at once, also on pages that are open. This cannot be undone.'),
        submit: t('Revoke'),
      };
      if (await confirm(question)) await removeLink(id);
    },
    onSuccess: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
}

/** A link's settings and use. `children` say what it leads to. */
export function LinkRow({
  link,
  onEdit,
  children,
}: {
  link: Link;
  onEdit: () => void;
  children?: ReactNode;
}) {
  const { login } = useSession();
  const [now] = useState(Date.now);
  const remove = useRemoveLink(link);
  return (
    <li className="link-row">
      <div className="rows-text">
        {children}
        <span>
          {link.with
            ? t('Shared with {who}', { who: nameOfPerson(link.with) })
            : t('Anyone with the link {may}', { may: roleInSentence(link.role) })}
        </span>
        <span className="soft">{factsOf(link, login, now).join(' · ')}</span>
        {link.is_lapsed && (
          <span className="soft">
            {t('This link no longer works, because your right to share this item ended.')}
          </span>
        )}
        {link.stopped_by && <span>{STOPS[link.stopped_by]}</span>}
        {!link.is_lapsed && link.is_paused && <Paused link={link} isOwn={link.by.login === login} />}
        {!link.is_lapsed && link.url === null && <NoAddress link={link} />}
        {!link.is_lapsed && <LinkLog link={link} />}
        <ProblemLine error={remove.error} />
      </div>
      <div className="link-actions">
        {!link.is_lapsed && !link.stopped_by && link.url !== null && (
          <CopyButton
            address={link.url}
            label={link.kind === 'file_share' ? t('Copy this link') : t('Copy this public link')}
            look="icon"
          />
        )}
        {!link.is_lapsed && link.kind !== 'file_share' && (
          <IconButton label={t('Edit this link')} onClick={onEdit}>
            <Pencil />
          </IconButton>
        )}
        <IconButton label={t('Remove this link')} disabled={remove.isPending} onClick={() => remove.mutate()}>
          <Link2Off />
        </IconButton>
      </div>
    </li>
  );
}

function factsOf(link: Link, login: string, now: number): string[] {
  const { by, created, expires, download_limit: limit } = link;
  const [time, downloads] = [formatTime(created), counted(link.download_count, 'download')];
  const use = limit === null ? downloads : t('{downloads} of {limit}', { downloads, limit });
  return [
    by.login === login
      ? t('Created {time}', { time })
      : t('Created by {who}, {time}', { who: nameOfPerson(by), time }),
    expires === null
      ? t('never expires')
      : t(expires < now ? 'expired {time}' : 'expires {time}', { time: formatTime(expires) }),
    ...(link.has_password ? [t('password required')] : []),
    ...(link.kind === 'file_request' ? [] : [use]),
  ];
}

function Paused({ link, isOwn }: { link: Link; isOwn: boolean }) {
  const client = useQueryClient();
  const resume = useMutation({
    mutationFn: () => changeLink(link.id, { resume: true }),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
  return (
    <div className="link-older">
      <span className="soft">{t('This link is paused, because the device that made it was removed.')}</span>
      {isOwn && (
        <Button disabled={resume.isPending} onClick={() => resume.mutate()}>
          {t('Resume this link')}
        </Button>
      )}
      <ProblemLine error={resume.error} />
    </div>
  );
}

/** Earlier releases did not keep a link's address. */
function NoAddress({ link }: { link: Link }) {
  const client = useQueryClient();
  const renew = useMutation({
    mutationFn: () => changeLink(link.id, {}),
    onSuccess: () => client.invalidateQueries({ queryKey: keys.allLinks }),
  });
  return (
    <div className="link-older">
      <span className="soft">
        {t('This older link cannot be copied again. It keeps working if you add a second address.')}
      </span>
      <Button disabled={renew.isPending} onClick={() => renew.mutate()}>
        {t('Add an address to copy')}
      </Button>
      <ProblemLine error={renew.error} />
    </div>
  );
}
