import { useMutation, useQueryClient } from '@tanstack/react-query';
import { File, Folder, Link2Off } from 'lucide-react';
import type { LinkLine, StoppingRule } from '../../api/schema';
import { removeLink } from '../../api/sharing';
import { keys } from '../../state/keys';
import { notify, notifyProblem } from '../../state/notices';
import { confirm } from '../../state/questions';
import { formatTime, quoted } from '../../text/text';
import { IconButton } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { counted, t } from '../../words/words';
import { roleInSentence } from '../sharing/roles';
import { nameOfPerson } from '../sharing/useNames';
import { useRefreshAccounts } from './useAccounts';

/** Other people's links, which an administrator can revoke but not open. */
export function LinkRows({ links }: { links: readonly LinkLine[] }) {
  const client = useQueryClient();
  const refreshAccounts = useRefreshAccounts();
  const revoke = useMutation({
    mutationFn: ({ id }: LinkLine) => removeLink(id),
    onSuccess: (_, { name }) => notify(t('Revoked the link to {name}.', { name: quoted(name) })),
    onError: notifyProblem,
    onSettled: () => Promise.all([client.invalidateQueries({ queryKey: keys.allLinks }), refreshAccounts()]),
  });
  const ask = async (link: LinkLine) => {
    const question = {
      title: t('Revoke the link to {name}?', { name: quoted(link.name) }),
      text: t('It stops working at once, also on pages that are open. This cannot be undone.'),
      submit: t('Revoke'),
    };
    if (await confirm(question)) revoke.mutate(link);
  };
  return (
    <ul className="rows administration-rows" aria-label={t('Links')}>
      {links.map((link) => (
        <li key={link.id}>
          {link.is_file ? <File aria-hidden /> : <Folder aria-hidden />}
          <span className="rows-text">
            <Name>{link.name}</Name>
            <span className="soft">{describe(link)}</span>
          </span>
          <span className="soft">{stateOf(link)}</span>
          <IconButton
            label={t('Revoke {name}', { name: quoted(link.name) })}
            disabled={revoke.isPending}
            onClick={() => ask(link)}
          >
            <Link2Off />
          </IconButton>
        </li>
      ))}
    </ul>
  );
}

const STOPS: Record<StoppingRule, string> = {
  password: t('Stopped by a rule until it has a password'),
  age: t('Stopped by a rule: too old'),
  makers: t('Stopped by a rule: its creator may have no links'),
};

function stateOf({ has_ended, stopped_by, is_paused }: LinkLine): string {
  if (has_ended) return t('Ended');
  if (stopped_by) return STOPS[stopped_by];
  return is_paused ? t('Does not work for now') : '';
}

function describe(link: LinkLine): string {
  const { role, by, created, expires, has_password, download_count } = link;
  return [
    `${link.with ? nameOfPerson(link.with) : t('Anyone with the link')}: ${roleInSentence(role)}`,
    t('made by {who}, {time}', { who: nameOfPerson(by), time: formatTime(created) }),
    has_password && t('with a password'),
    expires !== null && t('expires {time}', { time: formatTime(expires) }),
    download_count > 0 && counted(download_count, 'download'),
  ]
    .filter(Boolean)
    .join(' · ');
}
