import { useMutation, useQueryClient } from '@tanstack/react-query';
import { AtSign, FileDown, FolderSync, Reply, Share2, TriangleAlert, type LucideIcon } from 'lucide-react';
import { allowApp } from '../../api/inbox';
import type { AppLeave, InboxItem, InboxKind } from '../../api/schema';
import { viewOf } from '../../places/address';
import { BASE } from '../../places/base';
import { ViewLink } from '../../places/router';
import { keys } from '../../state/keys';
import { notifyProblem } from '../../state/notices';
import { formatFullTime, formatTime, quoted } from '../../text/text';
import { Button } from '../../ui/Button';
import { Name } from '../../ui/Name';
import { counted, t, type Words } from '../../words/words';
import { nameOfPerson } from '../sharing/useNames';

const KINDS: Record<InboxKind, [LucideIcon, Words]> = {
  shared: [Share2, '{who} shared {name} with you.'],
  mentioned: [AtSign, '{who} mentioned you in {name}.'],
  answered: [Reply, '{who} answered you in {name}.'],
  received: [FileDown, 'Your request has brought files to {name}.'],
  alarm: [TriangleAlert, 'A device of {who} has overwritten or deleted {files}, such as {name}.'],
  app_waits: [FolderSync, 'An app wants to send changes to {name}, which other people may read.'],
  app_outdated: [TriangleAlert, 'An app may have changes for {name} from before your access to it ended.'],
};

export function InboxRow({ item }: { item: InboxItem }) {
  const { kind, time, is_new, by, name, count, path, device } = item;
  const [Icon, sentence] = KINDS[kind];
  const who = by ? nameOfPerson(by) : t('Someone');
  const { pathname, search } = new URL(BASE + path, location.origin);
  return (
    <li data-kind={kind} data-new={is_new || undefined}>
      <ViewLink to={viewOf(pathname, search)}>
        <Icon aria-hidden />
        <span className="rows-text">
          <span>
            <Name>{t(sentence, { who, name: quoted(name), files: counted(count, 'file') })}</Name>{' '}
            {is_new && <span className="shared-new">{t('New')}</span>}
          </span>
          <span className="soft inbox-text" dir="auto">
            {textOf(item)}
          </span>
        </span>
        <time className="soft" title={formatFullTime(time)}>
          {formatTime(time)}
        </time>
      </ViewLink>
      {device !== null && <AllowButton device={device} folder={name} />}
    </li>
  );
}

function AllowButton(leave: AppLeave) {
  const client = useQueryClient();
  const allow = useMutation({
    mutationFn: () => allowApp(leave),
    onError: notifyProblem,
    onSettled: () => client.invalidateQueries({ queryKey: keys.inbox }),
  });
  return (
    <Button disabled={allow.isPending} onClick={() => allow.mutate()}>
      {t('Allow')}
    </Button>
  );
}

function textOf({ kind, text, count }: InboxItem): string {
  if (kind !== 'received' || count < 2) return text;
  return `${text} ${t('and {others}', { others: counted(count - 1, 'other') })}`;
}
